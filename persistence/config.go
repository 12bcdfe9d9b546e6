package persistence

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Config says how an event-sourced actor is stored. ID and Journal are required; the zero
// values of all other fields are fit for production.
type Config[S any] struct {
	// ID is the persistence id, under which the events are stored. It must never change,
	// and only one actor may use it at a time. By convention it is "kind/id".
	ID string
	// Journal stores the events.
	Journal Journal
	// Epoch is the fencing epoch under which the actor writes. Shards and singletons provide
	// it. Leave it zero only if the program has a single process.
	Epoch actor.Epoch
	// Adapters translate stored events, snapshots and states that aren't of today's types.
	// Projections of the same events need them too. Default nil: nothing is translated.
	Adapters *Adapters
	// Snapshots stores snapshots. Without it recovery replays every event.
	Snapshots SnapshotStore
	// SnapshotEvery is the number of events between two snapshots. Default 0: none are made.
	// A lower number makes recoveries faster and writes more.
	SnapshotEvery int
	// SnapshotsKept is the number of readable snapshots to keep, plus one with DeleteEvents.
	// Default 2. More snapshots survive more damage and take more space.
	SnapshotsKept int
	// DeleteEvents deletes the events that all kept snapshots contain. It saves space, but
	// the state can no longer be rebuilt from its beginning, and new readers miss these
	// events.
	DeleteEvents bool
	// KeepEventsFor is how old an event must be before DeleteEvents deletes it. Default 0: its
	// age doesn't matter. A longer time gives new readers more history and takes more space.
	KeepEventsFor time.Duration
	// Publish makes the actor publish its events in its own process once they are stored, as a
	// [Stored].
	Publish bool
	// RecoverTo makes the actor show the past: its state is the one after the event with this
	// number. It never writes. Commands that lead to events are refused with an actor.Failure, and
	// no snapshots are saved. It doesn't claim the id either, so it can run beside the owner. If
	// the event isn't in the journal, the recovery fails. Default 0: the latest state.
	RecoverTo uint64
	// SkipRecovery makes the actor start in its initial state, whatever is stored: for actors that
	// only add events, such as measurements, and don't need their state to decide. They start at
	// once, however many events there are. New events get the numbers after the stored ones. No
	// snapshots are saved, because they would lack the earlier events. Evolve must accept the
	// events in both states, the one in memory and that of a full recovery. Default false.
	SkipRecovery bool
	// RecoveryTimeout is how long a recovery may go without progress before it fails.
	// Default 30 s. Raise it for a slow store.
	RecoveryTimeout time.Duration
	// WriteTimeout is how long a write may take. After that it is in doubt, and the actor
	// fails. Default 10 s. A higher value makes callers wait longer for a slow store; with
	// a lower one, short pauses of the store cause recoveries.
	WriteTimeout time.Duration
	// VerifyOwner makes the actor check with the journal that it still owns its id before
	// it answers a command without events, such as a query. This costs a round trip to the
	// store, but no disk sync. Without it, such commands are answered from memory, and an
	// actor that was replaced but doesn't know it yet may give outdated answers.
	VerifyOwner bool
	// RememberCommands is how many commands the actor recognises when they come again: the last
	// ones that led to events. Such a command has no second effect; its sender gets the stored
	// answer. The commands must be [Identified]. What is remembered is stored together with the
	// events, and in snapshots, so that it survives crashes. Default 0: none; at most 10,000.
	// Choose more than can come between the first and the last attempt of a command. A higher
	// value takes more memory, and makes snapshots larger. All nodes that may run the actor must
	// know this setting before it is used: older releases can't read what it stores.
	// A durable state stores 20 bytes for each remembered command with every change, and only the last answer.
	RememberCommands int
	// Reminders lets effects set and cancel reminders; see [Effect.Remind]. Pass the result of the method
	// Of of the entities' reminder.Service. Default: such effects are refused.
	Reminders Reminders
	// StoreTraces stores the trace of a command with its events, for [Event.Trace]. So a
	// projection can continue it. Each such event has one more tag and takes about 80 bytes
	// more. Default false.
	StoreTraces bool
	// Permits limits how many actors recover at the same time. Default nil: the actors of a system
	// that use the same journal share [PermitsDefault], which actors without events don't need.
	Permits *Permits
}

// Validate returns an error for the first field that is missing or invalid. An actor with
// an invalid config stops at its start.
func (c Config[S]) Validate() error { return (*settings)(&c).validate() }

// settings is a [Config] without its type parameter, which no field uses.
type settings Config[struct{}]

func (c *settings) snapshotsKept() int {
	if c.SnapshotsKept > 0 {
		return c.SnapshotsKept
	}
	return 2
}

func (c *settings) recoveryTimeout() time.Duration { return orElse(c.RecoveryTimeout, 30*time.Second) }
func (c *settings) writeTimeout() time.Duration    { return orElse(c.WriteTimeout, 10*time.Second) }

func orElse(d, standard time.Duration) time.Duration {
	if d > 0 {
		return d
	}
	return standard
}

// partial reports whether the state in memory lacks stored events. It must never be saved as a
// snapshot: the next recovery would lack them as well.
func (c *settings) partial() bool { return c.SkipRecovery || c.RecoverTo > 0 }

// inEntityConfig follows advice on a field of [Config].
const inEntityConfig = " (in package troupe, that Config is EntityConfig.Persistence)"

//go:noinline
func (c *settings) validate() error {
	if err := CheckID(c.ID); err != nil {
		return err
	}
	switch {
	case c.Journal == nil:
		return fmt.Errorf("%w: no journal for %q; set Config.Journal", ErrInvalid, c.ID)
	case c.SnapshotEvery < 0:
		return fmt.Errorf("%w: SnapshotEvery is %d; it can't be negative", ErrInvalid, c.SnapshotEvery)
	case c.SnapshotEvery > 0 && c.Snapshots == nil:
		return fmt.Errorf("%w: SnapshotEvery is set without Snapshots; set Config.Snapshots%s", ErrInvalid, inEntityConfig)
	case c.RememberCommands < 0 || c.RememberCommands > maxRemember:
		return fmt.Errorf("%w: RememberCommands is %d; choose 1 to %d, or 0 for none", ErrInvalid, c.RememberCommands, maxRemember)
	case c.SkipRecovery && (c.RecoverTo > 0 || c.RememberCommands > 0):
		return fmt.Errorf("%w: SkipRecovery is set for %q, so RecoverTo and RememberCommands can't work; leave them out", ErrInvalid, c.ID)
	case c.SkipRecovery && c.Reminders != Reminders{}:
		return fmt.Errorf("%w: SkipRecovery is set for %q, so it can't know its Reminders; leave one of them out", ErrInvalid, c.ID)
	case c.RecoverTo > SeqMax:
		return fmt.Errorf("%w: RecoverTo is %d; the last possible event is %d", ErrInvalid, c.RecoverTo, SeqMax)
	case c.DeleteEvents && c.SnapshotEvery == 0:
		return fmt.Errorf("%w: DeleteEvents needs SnapshotEvery: without snapshots the events are the only copy", ErrInvalid)
	case c.KeepEventsFor < 0 || c.KeepEventsFor > 0 && !c.DeleteEvents:
		return fmt.Errorf("%w: KeepEventsFor is %v; it is a time above 0 that goes with DeleteEvents", ErrInvalid, c.KeepEventsFor)
	}
	return nil
}

// checkWhole returns an error for settings that don't apply to an actor whose state is
// stored whole.
func (c *settings) checkWhole() error {
	if c.Snapshots != nil || c.SnapshotEvery > 0 || c.DeleteEvents {
		return fmt.Errorf("%w: %q stores its state whole, so it takes no snapshots; leave Snapshots, SnapshotEvery and DeleteEvents out", ErrInvalid, c.ID)
	}
	if c.Reminders != (Reminders{}) {
		return fmt.Errorf("%w: %q stores its state whole, so its effects can't set reminders; call reminder.Service.Set before the change, or use New", ErrInvalid, c.ID)
	}
	return nil
}
