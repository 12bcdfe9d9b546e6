//go:build !linux

package servertest

import "os/exec"

func start(cmd *exec.Cmd) error { return cmd.Start() }
