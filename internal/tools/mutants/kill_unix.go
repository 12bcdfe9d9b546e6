//go:build unix

package main

import (
	"os/exec"
	"syscall"
)

// killTogether puts cmd in its own process group, so that cancelling cmd also kills the test
// binaries that it has started.
func killTogether(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
