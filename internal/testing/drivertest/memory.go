package drivertest

import (
	"context"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// MemoryDriver is a persistence driver without SQL. It returns Store for every URL that begins with
// memory://.
type MemoryDriver struct {
	persistence.WithoutSQL
	Store persistence.DurableStore
}

// Accepts implements [persistence.Driver].
func (MemoryDriver) Accepts(url string) bool { return strings.HasPrefix(url, "memory://") }

// OpenStore implements [persistence.Driver].
func (d MemoryDriver) OpenStore(context.Context, persistence.Location) (persistence.DurableStore, error) {
	return d.Store, nil
}

// MemoryStore is an in-memory [persistence.DurableStore] that keeps its data when the nodes that
// use it stop. It stores no projection offsets or reminders.
type MemoryStore struct {
	*persistence.Memory
	// Closes counts the calls of Close.
	Closes atomic.Int64

	id    string
	stamp atomic.Uint64
}

// NewMemoryStore returns an empty store.
func NewMemoryStore(id string) *MemoryStore {
	return &MemoryStore{Memory: persistence.NewMemory(), id: id}
}

// ID implements [persistence.DurableStore].
func (s *MemoryStore) ID() string { return s.id }

// Claim records the highest cluster stamp of any epoch, for [MemoryStore.Stamp], and then claims
// id. Other writes needn't record the stamp, because every writer calls Claim first.
func (s *MemoryStore) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	for seen := s.stamp.Load(); seen < epoch.Cluster && !s.stamp.CompareAndSwap(seen, epoch.Cluster); {
		seen = s.stamp.Load()
	}
	return s.Memory.Claim(ctx, id, epoch)
}

// Stamp implements [persistence.DurableStore].
func (s *MemoryStore) Stamp(context.Context) (uint64, error) { return s.stamp.Load(), nil }

// Err implements [persistence.DurableStore].
func (*MemoryStore) Err() error { return nil }

// Close implements [persistence.DurableStore]. It counts the call and keeps the data.
func (s *MemoryStore) Close() error {
	s.Closes.Add(1)
	return nil
}

// StoreWithOffsets is a [MemoryStore] that is a [projection.OffsetsProvider].
type StoreWithOffsets struct {
	*MemoryStore
	Progress *projection.Memory
}

// Offsets implements [projection.OffsetsProvider].
func (s StoreWithOffsets) Offsets() projection.Offsets { return s.Progress }
