package pgtest

import (
	"os/exec"
	"syscall"
)

// quit is the signal that stops a server immediately. The server runs crash recovery at its next
// start.
const quit = syscall.SIGQUIT

func (a *account) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	// The kernel stops the server when the test process exits, even if that process is killed.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: quit}
	if a != nil {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(a.uid), Gid: uint32(a.gid)}
	}
	return cmd
}
