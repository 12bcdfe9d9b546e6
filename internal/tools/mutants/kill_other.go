//go:build !unix

package main

import "os/exec"

// killTogether does nothing: without process groups, a test that hangs ends at its own
// time limit.
func killTogether(*exec.Cmd) {}
