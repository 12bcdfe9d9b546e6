//go:build !linux

package pgtest

import (
	"os"
	"os/exec"
)

// quit is the signal that stops a server immediately. The server runs crash recovery at its next
// start.
var quit = os.Kill

func (a *account) command(program string, args ...string) *exec.Cmd {
	return exec.Command(program, args...)
}
