package loadgen

import (
	"fmt"
	"sync"
	"time"
)

const progressInterval = 2 * time.Second

// startProgress prints the progress of the run until stop is called.
func (g *Generator) startProgress(start time.Time) (stop func()) {
	if g.config.Progress == nil {
		return func() {}
	}
	done := make(chan struct{})
	var shown sync.WaitGroup
	shown.Go(func() {
		ticker := time.Tick(progressInterval)
		for {
			select {
			case <-ticker:
				fmt.Fprintln(g.config.Progress, g.progressLine(time.Since(start)))
			case <-done:
				return
			}
		}
	})
	return func() { close(done); shown.Wait() }
}

func (g *Generator) progressLine(since time.Duration) string {
	ok, failed, wrong, p99 := g.record.now()
	return fmt.Sprintf("%3.0fs of %.0fs  %d users  %.0f/s  p99 %s  outstanding %d  failed %d  wrong %d",
		since.Seconds(), g.config.Duration.Seconds(), g.users.Load(), float64(ok)/since.Seconds(),
		short(p99), g.outstanding.Load(), failed, wrong)
}
