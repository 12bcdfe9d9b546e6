package host

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
)

// remembered keeps the store up to date about the entities of one shard. Only the shard's
// actor uses it.
type remembered struct {
	settings *Settings
	store    Store
	number   uint32
	epoch    actor.Epoch
	// onStored is called when an entity may start.
	onStored func(ctx *actor.Context, id string)
	// onFlushed is called when all changes have been written.
	onFlushed func(ctx *actor.Context)

	stored  map[string]bool // the entities that the store lists; nil until the store has been read
	pending map[string]bool // changes to write: true adds an entity, and false removes it
	writing bool            // set while a call to the store, or the wait for its retry, is in progress
	closed  bool            // set once the shard has moved to another host
}

// Messages that repeat a call to the store.
type (
	retryLoad  struct{}
	retryWrite struct{}
	// replaced stops a shard that the store refuses.
	replaced struct{}
)

// load reads the remembered entities, and calls loaded with their sorted ids.
func (m *remembered) load(ctx *actor.Context, loaded func(ids []string)) {
	var stored map[string]bool
	actor.Go(ctx, func(ctx context.Context) ([]string, error) { // a large shard takes too long for a turn
		ids, err := m.store.Open(ctx, m.number, m.epoch)
		stored = make(map[string]bool, len(ids))
		for _, id := range ids {
			stored[id] = true
		}
		slices.Sort(ids)
		return ids, err
	}, func(ids []string, err error) {
		if m.failed(ctx, err, retryLoad{}) {
			return
		}
		m.stored, m.pending = stored, map[string]bool{}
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
		if m.stored != nil {
			ctx.Stop(ctx.Self())
		} else {
			// No entity runs yet, so the shard can wait. If another cluster uses the store, the
			// next grant is refused too, and stopping at once would make a tight loop.
			ctx.After(m.settings.RetryEvery, replaced{})
		}
	default:
		ctx.After(m.settings.RetryEvery, retry)
	}
	return true
}

// remember reports whether an entity may start. If not, the entity is stored first, and
// onStored is called afterwards. m may be nil.
func (m *remembered) remember(ctx *actor.Context, id string) bool {
	if m == nil || m.stored[id] {
		return true
	}
	m.pending[id] = true
	m.write(ctx)
	return false
}

// forget removes passivated entities from the store, so that they don't start by themselves.
func (m *remembered) forget(ctx *actor.Context, ids ...string) {
	for _, id := range ids {
		delete(m.stored, id)
		m.pending[id] = false
	}
	m.write(ctx)
}

// flushed reports whether the store has all changes. m may be nil.
func (m *remembered) flushed() bool { return m == nil || !m.writing && len(m.pending) == 0 }

// close prevents further writes. m may be nil.
func (m *remembered) close() {
	if m != nil {
		m.closed = true
	}
}

// write writes all changes since the last write, in one batch.
func (m *remembered) write(ctx *actor.Context) {
	if m.writing || m.closed {
		return
	}
	if len(m.pending) == 0 {
		m.onFlushed(ctx)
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
		return struct{}{}, m.store.Update(ctx, m.number, m.epoch, started, stopped)
	}, func(_ struct{}, err error) {
		if m.failed(ctx, err, retryWrite{}) {
			maps.Copy(batch, m.pending) // newer changes win
			m.pending = batch
			return
		}
		m.writing = false
		if len(m.stored) == 0 {
			m.stored = map[string]bool{} // an emptied map would keep its memory
		}
		for _, id := range started {
			if runs, changed := m.pending[id]; !changed || runs {
				m.stored[id] = true
				m.onStored(ctx, id)
			}
		}
		m.write(ctx)
	})
}

// trial is a start of a remembered or resumed entity that is announced to the other nodes, so that they
// can blame the entity if this node crashes. It ends when the entity is idle.
type trial struct {
	id       string
	attempt  *crashloop.Attempt
	begun    bool      // set once the shard has started the entity
	earliest time.Time // the trial lasts until then even if the entity is idle
	latest   time.Time // the trial ends then even if the entity is busy
}
