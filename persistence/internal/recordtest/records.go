package recordtest

import (
	"context"
	"maps"
	"strings"
	"sync"

	"github.com/troupe-go/troupe/persistence/projection"
)

// records is a RecordStore in memory.
type records struct {
	mu  sync.Mutex
	all map[string]projection.Record
}

// NewOffsets returns offsets that are kept in a new, empty record store.
func NewOffsets() projection.Offsets {
	return projection.NewOffsets(&records{all: map[string]projection.Record{}})
}

func (r *records) Get(ctx context.Context, name string) (projection.Record, error) {
	all, err := r.List(ctx, name)
	return all[name], err
}

func (r *records) List(_ context.Context, prefix string) (map[string]projection.Record, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := maps.Clone(r.all)
	maps.DeleteFunc(all, func(name string, _ projection.Record) bool { return !strings.HasPrefix(name, prefix) })
	return all, nil
}

func (r *records) Swap(_ context.Context, name string, next projection.Record) (bool, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all[name].Version+1 != next.Version {
		return false, nil
	}
	r.all[name] = next
	return true, nil
}
