package postgres

import (
	"context"
	"time"
)

// checkIdle starts a periodic check of the database for times when the store isn't writing, so that
// Err reports an outage before a write fails. The check runs only while Err is being polled, so a
// store that isn't monitored lets a serverless database sleep.
func (s *Store) checkIdle() {
	if s.cfg.letsSleep() {
		return
	}
	used := s.writing.Stat().AcquireCount()
	s.maintenance.every(s.health.ctx, s.cfg.checkEvery(), func(ctx context.Context) {
		if s.writing.Stat().AcquireCount() == used && s.health.unconfirmed.Swap(false) && !s.looksWritable(ctx) {
			// The cheap check also fails on a single broken connection, so confirm with a real
			// write.
			err := s.probe(s.health.ctx)
			if s.health.ctx.Err() == nil { // ignore a probe that Close has interrupted
				s.health.failed(err)
			}
		}
		used = s.writing.Stat().AcquireCount()
	})
}

// looksWritable reports whether the server answers and isn't read-only. It writes nothing.
func (s *Store) looksWritable(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, min(s.cfg.timeout(), 2*time.Second))
	defer cancel()
	var readOnly string
	err := s.writing.QueryRow(ctx, "SELECT current_setting('transaction_read_only')").Scan(&readOnly)
	return err == nil && readOnly == "off"
}
