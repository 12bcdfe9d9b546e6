//go:build unix

package actor

import (
	"context"
	"os"
	ossignal "os/signal"
	"syscall"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

func TestASignalStopsTheSystemAndBecomesTheStopReason(t *testing.T) {
	quiet := zerolog.Nop()
	for title, c := range map[string]struct {
		signals []os.Signal
		send    syscall.Signal
	}{
		"the usual one": {nil, syscall.SIGTERM},
		"a custom one":  {[]os.Signal{syscall.SIGUSR1}, syscall.SIGUSR1},
	} {
		t.Run(title, func(t *testing.T) {
			s, err := NewSystem("test", Config{Logger: &quiet})
			require.NoError(t, err)
			cancel := s.StopOnSignal(c.signals...)
			seen := make(chan os.Signal, 2)
			ossignal.Notify(seen, c.send)
			defer ossignal.Stop(seen)
			cancelled := s.StopOnSignal(syscall.SIGUSR2)
			cancelled()
			cancelled()
			self, err := os.FindProcess(os.Getpid())
			require.NoError(t, err)
			again := func(context.Context) error { return self.Signal(c.send) } // timeout(1) also sends its signal twice
			require.NoError(t, s.OnStop(PhaseBeforeServiceUnbind, "the same signal again", again))
			require.NoError(t, self.Signal(c.send))
			<-s.Stopped().Done()
			require.NoError(t, s.Stop(context.Background()))
			require.Equal(t, "signal: "+c.send.String(), s.StopReason())
			<-seen
			<-seen // a late second signal would end the process if nothing handled it
			cancel()
		})
	}
}
