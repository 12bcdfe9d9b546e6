package postgres

import (
	"context"
	"time"
)

// checkIdle tests the database of a store that doesn't write, so that Err reports an outage before a caller meets it.
// The test runs only while somebody calls Err: an unwatched store lets a serverless database sleep.
func (s *Store) checkIdle() {
	if s.cfg.letsSleep() {
		return
	}
	used := s.writing.Stat().AcquireCount()
	s.maintenance.every(s.health.ctx, s.cfg.checkEvery(), func(ctx context.Context) {
		if s.writing.Stat().AcquireCount() == used && s.health.unconfirmed.Swap(false) && !s.looksWritable(ctx) {
			err := s.probe(s.health.ctx)
			if s.health.ctx.Err() == nil { // a broken connection alone proves nothing
				s.health.failed(err)
			}
		}
		used = s.writing.Stat().AcquireCount()
	})
}

// looksWritable costs the server no write.
func (s *Store) looksWritable(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, min(s.cfg.timeout(), 2*time.Second))
	defer cancel()
	var readOnly string
	err := s.writing.QueryRow(ctx, "SELECT current_setting('transaction_read_only')").Scan(&readOnly)
	return err == nil && readOnly == "off"
}
