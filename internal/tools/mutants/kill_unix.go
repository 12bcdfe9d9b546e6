//go:build unix

package main

import (
	"os/exec"
	"syscall"
)

// killTogether makes the test that a go command has started end together with the
// command.
func killTogether(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
