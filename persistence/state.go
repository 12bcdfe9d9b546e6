package persistence

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// StateBehaviour is an actor whose state is stored whole, without its history, as a pure
// function over states S and commands C. It may also implement [Initializer], [Signaler]
// and [Tagger].
type StateBehaviour[S, C any] interface {
	// Decide returns the effect of a command in a state. It must not change the state, not
	// even through a pointer or a slice in it.
	Decide(state S, command C) Effect[S, S]
}

// StateEffects makes the effects of a [StateBehaviour]. Embed it in the behaviour, so that
// Decide reads
//
//	return persistence.Reply(b.Persist(next), command, Done{})
type StateEffects[S any] struct{ Effects[S, S] }

// Persist stores next in place of the current state.
func (StateEffects[S]) Persist(next S) Effect[S, S] { return Effect[S, S]{events: []S{next}} }

// Deleted is the event that readers of a journal get when an actor has deleted its data, see
// [Effects.Delete]. Those who select events by a tag get it only if the effect has that tag, see
// [Effect.Tag].
type Deleted struct{}

// DeletedName is the name of the event that stands for a [Deleted].
const DeletedName = "troupe.persistence.Deleted.v1"

// NewState returns an actor whose state is stored whole whenever it changes: a receiver of
// commands C for actor.SpawnTyped, a shard or a singleton. Everything that [New] says
// applies, with states in place of events. The store is a [Journal], which keeps the last
// few states; readers of a [ReadJournal] see the changes, but may miss some in between. The
// actor takes no snapshots.
func NewState[S, C any](behaviour StateBehaviour[S, C], cfg Config[S]) actor.Receiver[C] {
	if behaviour == nil {
		return New[S, C, S](nil, cfg)
	}
	return &eventSourced[S, C, S]{behaviour: stateful[S, C]{behaviour}, hooks: behaviour, cfg: cfg, durableState: true}
}

// stateful is a behaviour whose events are whole states.
type stateful[S, C any] struct{ StateBehaviour[S, C] }

func (stateful[S, C]) Evolve(_, next S) S { return next }

// staleMax is how many earlier states stay in the journal, so that not every write needs a
// deletion.
const staleMax = 16

// checkWhole returns an error for settings that don't apply to an actor whose state is
// stored whole.
func (c Config[S]) checkWhole() error {
	if c.Snapshots != nil || c.SnapshotEvery > 0 || c.DeleteEvents {
		return fmt.Errorf("%w: %q stores its state whole, so it takes no snapshots; leave Snapshots, SnapshotEvery and DeleteEvents out", ErrInvalid, c.ID)
	}
	if c.Reminders != (Reminders{}) {
		return fmt.Errorf("%w: %q stores its state whole, so its effects can't set reminders; call reminder.Service.Set before the change, or use New", ErrInvalid, c.ID)
	}
	return nil
}

// dropStale deletes the events up to a number, which precede the last append, when there are enough of them.
func (a *eventSourced[S, C, E]) dropStale(ctx *actor.Context, to uint64) {
	if !a.durableState || a.saving || a.seq < a.dropped+staleMax {
		return
	}
	a.saving = true
	sys, cfg := ctx.System(), a.cfg
	actor.Go(ctx, func(c context.Context) (any, error) {
		return attempt(c, sys, a.cfg.writeTimeout(), func(l *idleTimeout) (any, error) {
			return nil, cfg.whenRead(l, to, false, func(l *idleTimeout) error {
				return cfg.Journal.DeleteTo(scan.Superseded(l), cfg.ID, cfg.Epoch, to)
			})
		})
	}, func(_ any, err error) {
		a.saving = false
		if err != nil { // the next deletion covers these too
			ctx.Log().Debug().Str("id", a.cfg.ID).Err(err).Msg("earlier states not deleted")
			return
		}
		a.dropped = to
	})
}
