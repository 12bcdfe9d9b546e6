package servertest

import "os/exec"

// Run starts cmd, and returns a channel that is closed when the process exits. On Linux the process
// is also killed if the test process dies.
func Run(cmd *exec.Cmd) (ended <-chan struct{}, err error) {
	end, started := make(chan struct{}), make(chan error)
	// On Linux the child is killed when the thread that started it exits, so one goroutine both
	// starts the child and waits for it.
	go func() {
		defer close(end)
		err := start(cmd)
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	}()
	return end, <-started
}
