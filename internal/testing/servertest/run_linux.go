package servertest

import (
	"os/exec"
	"runtime"
	"syscall"
)

// start starts cmd with a parent-death signal. The kernel sends that signal when the starting
// thread exits, so start locks the calling goroutine to its thread. The goroutine must then live as
// long as the child.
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
