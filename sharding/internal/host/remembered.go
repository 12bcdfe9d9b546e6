package host

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// remembered keeps the store up to date about the entities of one shard. It is owned by the
// shard's turn.
type remembered struct {
	settings *Settings
	number   uint32
	epoch    actor.Epoch
	// onStored is called when an entity may start.
	onStored func(ctx *actor.Context, id string)

	stored  map[string]bool // as running; nil until the store has been read
	pending map[string]bool // changes to write: whether the entity runs
	writing bool
}

// Messages that repeat a call to the store.
type (
	retryLoad  struct{}
	retryWrite struct{}
)

// load reads the remembered entities, and calls loaded with their sorted ids.
func (m *remembered) load(ctx *actor.Context, loaded func(ids []string)) {
	actor.Go(ctx, func(ctx context.Context) ([]string, error) {
		return m.settings.Store.Open(ctx, m.number, m.epoch)
	}, func(ids []string, err error) {
		if m.failed(ctx, err, retryLoad{}) {
			return
		}
		m.stored, m.pending = make(map[string]bool, len(ids)), map[string]bool{}
		for _, id := range ids {
			m.stored[id] = true
		}
		slices.Sort(ids)
		loaded(ids)
	})
}

// failed reports whether err is an error of the store. If so, it schedules another
// attempt, or stops the shard if another node hosts it now.
func (m *remembered) failed(ctx *actor.Context, err error, retry any) bool {
	switch {
	case err == nil:
		return false
	case errors.Is(err, ErrReplaced):
		ctx.Log().Warn().Str("sharding", m.settings.Name).Uint32("shard", m.number).Err(err).Msg("the shard stops")
		ctx.Stop(ctx.Self())
	default:
		ctx.Log().Warn().Str("sharding", m.settings.Name).Uint32("shard", m.number).Err(err).
			Msg("the store of remembered entities fails; entities that are to start wait")
		ctx.After(m.settings.RetryEvery, retry)
	}
	return true
}

// remember reports whether an entity may start. If not, the entity is stored first, and
// onStored is called afterwards.
func (m *remembered) remember(ctx *actor.Context, id string) bool {
	if m.stored[id] {
		return true
	}
	m.pending[id] = true
	m.write(ctx)
	return false
}

// forget removes a passivated entity from the store, so that it doesn't start by itself.
func (m *remembered) forget(ctx *actor.Context, id string) {
	delete(m.stored, id)
	m.pending[id] = false
	m.write(ctx)
}

// write writes all changes since the last write, in one batch.
func (m *remembered) write(ctx *actor.Context) {
	if m.writing || len(m.pending) == 0 {
		return
	}
	batch := m.pending
	m.pending, m.writing = map[string]bool{}, true
	var started, stopped []string
	for _, id := range slices.Sorted(maps.Keys(batch)) {
		if batch[id] {
			started = append(started, id)
		} else {
			stopped = append(stopped, id)
		}
	}
	actor.Go(ctx, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, m.settings.Store.Update(ctx, m.number, m.epoch, started, stopped)
	}, func(_ struct{}, err error) {
		if m.failed(ctx, err, retryWrite{}) {
			maps.Copy(batch, m.pending) // newer changes win
			m.pending = batch
			return
		}
		m.writing = false
		for _, id := range started {
			if runs, changed := m.pending[id]; !changed || runs {
				m.stored[id] = true
				m.onStored(ctx, id)
			}
		}
		m.write(ctx)
	})
}
