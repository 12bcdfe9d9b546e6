//go:build !linux

package pgtest

import (
	"os"
	"os/exec"
)

// quit ends a server at once; it recovers its data at the next start.
var quit = os.Kill

func (a *account) command(program string, args ...string) *exec.Cmd {
	return exec.Command(program, args...)
}
