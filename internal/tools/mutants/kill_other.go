//go:build !unix

package main

import "os/exec"

// killTogether does nothing on systems without process groups. A hung test binary there keeps
// running until its own timeout.
func killTogether(*exec.Cmd) {}
