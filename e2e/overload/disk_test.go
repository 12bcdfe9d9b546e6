package overload_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// A node's disk writes one event at a time, which takes eventTime. The acknowledgement takes ackTime more.
const (
	eventTime = 40 * time.Millisecond
	ackTime   = 30 * time.Millisecond
)

// disk is a journal in memory with the speed of a slow disk. Each node has its own, because no shard moves in the drill.
type disk struct {
	persistence.Journal

	mu        sync.Mutex
	busyUntil time.Time
}

// occupy reserves the disk for d, and returns the end of that time.
func (d *disk) occupy(duration time.Duration) time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now := time.Now(); d.busyUntil.Before(now) {
		d.busyUntil = now
	}
	d.busyUntil = d.busyUntil.Add(duration)
	return d.busyUntil
}

// Append waits for the disk.
func (d *disk) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	select {
	case <-time.After(time.Until(d.occupy(time.Duration(len(events))*eventTime)) + ackTime):
		return d.Journal.Append(ctx, id, epoch, events)
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", persistence.ErrUnavailable, context.Cause(ctx))
	}
}
