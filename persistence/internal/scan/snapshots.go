package scan

import "context"

// snapshotsKey includes the persistence id, so that the hint doesn't apply to another id for which a
// wrapper of the store uses the same context.
type snapshotsKey struct{ id string }

// WithFirstSnapshot returns the context for a call of DeleteSnapshots whose caller has already
// deleted the snapshots of id below the sequence number first. A database that keeps dead rows, as
// PostgreSQL does during a backup, then needn't visit them again.
func WithFirstSnapshot(ctx context.Context, id string, first uint64) context.Context {
	return context.WithValue(ctx, snapshotsKey{id}, first)
}

// FirstSnapshot returns the sequence number that [WithFirstSnapshot] has set for id, or 0.
func FirstSnapshot(ctx context.Context, id string) uint64 {
	first, _ := ctx.Value(snapshotsKey{id}).(uint64)
	return first
}
