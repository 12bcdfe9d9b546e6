package httpapi

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// Sampled returns a logger that passes on at most one line in each interval.
func Sampled(log *slog.Logger, interval time.Duration) *slog.Logger {
	return slog.New(&sampler{Handler: log.Handler(), interval: interval})
}

type sampler struct {
	slog.Handler
	interval time.Duration
	next     atomic.Int64 // Unix time in nanoseconds before which lines are dropped
}

func (s *sampler) Handle(ctx context.Context, line slog.Record) error {
	next := s.next.Load()
	if line.Time.UnixNano() < next || !s.next.CompareAndSwap(next, line.Time.Add(s.interval).UnixNano()) {
		return nil
	}
	return s.Handler.Handle(ctx, line)
}
