package servertest

import "os/exec"

// Run starts a program, and returns a channel that is closed when it has ended. On Linux the
// program also ends when the tests are killed.
func Run(cmd *exec.Cmd) (ended <-chan struct{}, err error) {
	end, started := make(chan struct{}), make(chan error)
	go func() { // the program may end with the thread that has started it
		defer close(end)
		err := start(cmd)
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	}()
	return end, <-started
}
