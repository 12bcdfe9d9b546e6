package actor

import (
	"os"
	ossignal "os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// secondSignal is how long further OS signals are ignored after the first; a later one terminates
// the process. Process managers and the timeout command send the first signal twice: to the
// process, and to its group.
const secondSignal = 500 * time.Millisecond

// StopOnSignal makes the system begin to stop when the process receives one of the
// signals. The default signals are an interrupt and SIGTERM. The name of the signal is
// part of the stop reason. A second signal, half a second later or more, ends the process in
// the usual way. Signals are no longer handled after cancel is called, or when the system has
// stopped for another reason.
//
// The system handles no signals unless you call this, and the program decides what
// happens after the stop:
//
//	sys.StopOnSignal()
//	<-sys.Stopped().Done()
//	err := sys.Stop(context.Background())
func (s *System) StopOnSignal(signals ...os.Signal) (cancel func()) {
	if len(signals) == 0 {
		signals = []os.Signal{os.Interrupt, syscall.SIGTERM}
	}
	caught := make(chan os.Signal, 1)
	ossignal.Notify(caught, signals...)
	var once sync.Once
	cancel = func() {
		once.Do(func() {
			ossignal.Stop(caught)
			close(caught)
		})
	}
	var signalled atomic.Bool
	s.exec.Go(func() {
		sig, ok := <-caught
		if !ok {
			return
		}
		signalled.Store(true)
		s.BeginStop("signal: " + sig.String())
		s.clock.AfterFunc(secondSignal, cancel)
	})
	s.gone.Notify(func() {
		if !signalled.Load() { // otherwise the same signal may still come a second time
			cancel()
		}
	})
	return cancel
}
