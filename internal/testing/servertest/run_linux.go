package servertest

import (
	"os/exec"
	"runtime"
	"syscall"
)

// start locks the goroutine to its thread, so that the thread lives as long as the program.
// Otherwise the kernel would end the program together with the thread.
func start(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	if cmd.SysProcAttr.Pdeathsig == 0 {
		cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	}
	runtime.LockOSThread()
	return cmd.Start()
}
