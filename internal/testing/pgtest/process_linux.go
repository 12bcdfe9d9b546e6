package pgtest

import (
	"os/exec"
	"syscall"
)

// quit ends a server at once; it recovers its data at the next start.
const quit = syscall.SIGQUIT

func (a *account) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	// The kernel ends the server when the tests end, even if they are killed.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: quit}
	if a != nil {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(a.uid), Gid: uint32(a.gid)}
	}
	return cmd
}
