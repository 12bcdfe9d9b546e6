package cassandra

import (
	"context"
	"time"
)

// SetNodeCapacity sets how many ids make a node of the index full. Call it before the first append.
func (s *Store) SetNodeCapacity(ids int) { s.ids.capacity = ids }

// StepDailyTrimming does what a store that trims daily does at a time. Config.TrimEvery must be 0.
func (s *Store) StepDailyTrimming(ctx context.Context, now time.Time) error {
	s.trims.every = 24 * time.Hour
	return s.trims.step(ctx, now)
}
