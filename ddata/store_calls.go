package ddata

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// withTimeout returns a child of ctx that is cancelled when d has passed on clock. Call end to
// release it.
func withTimeout(ctx context.Context, clock actor.Clock, d time.Duration) (_ context.Context, end func()) {
	limited, cancel := context.WithCancelCause(ctx)
	timer := clock.AfterFunc(d, func() { cancel(fmt.Errorf("the store hasn't answered within %v", d)) })
	return limited, func() { timer.Stop(); cancel(nil) }
}

// readRecords calls store.Load. If the store panics, readRecords returns an error.
func readRecords(ctx context.Context, store Store, data string) (records []Record, err error) {
	defer contain.Panic(func(p *actor.PanicError) { err = fmt.Errorf("the store has panicked in Load: %v", p.Value) })
	records, err = store.Load(ctx, data)
	return records, withCause(ctx, err)
}

// withCause wraps the store's error err with the cause of ctx's cancellation, if ctx is done.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return err
}

// findRecord returns the record of key, which has the revision 0 if there is none.
func findRecord(records []Record, key string) Record {
	if at := slices.IndexFunc(records, func(r Record) bool { return r.Key == key }); at >= 0 {
		return records[at]
	}
	return Record{Key: key}
}
