package bookkeeping

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/testkit"
)

// Store keeps the events and snapshots of the entities.
type Store interface {
	persistence.Journal
	persistence.SnapshotStore
}

// patience limits each wait. It passes only if something hangs.
const patience = 2 * time.Minute

var (
	epoch = actor.Epoch{Cluster: 7, Node: 3, Count: 5}
	// opening is the time at which the clock of each entity starts.
	opening = time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
)

type (
	// pay adds an amount to a till, and is answered with that amount.
	pay struct {
		actor.Returns[int]
		id     persistence.CommandID
		amount int
		tags   []string
	}
	// erase deletes a till's data, and is answered with true.
	erase struct {
		actor.Returns[bool]
		id persistence.CommandID
	}
	read[S any] struct{ actor.Returns[S] }
	paid        struct{ Amount int }
)

func (p pay) CommandID() persistence.CommandID   { return p.id }
func (e erase) CommandID() persistence.CommandID { return e.id }

func key(text string) persistence.CommandID { return persistence.CommandID{Key: text} }

// state is the state of a till in one release of the program.
type state[S any] interface{ plus(amount int) S }

type (
	// sum is the state in the release that has written the fixtures.
	sum struct{ Sum int }
	// sumAndCount adds a field.
	sumAndCount struct{ Sum, Count int }
	// sumAndOptionalCount adds a field whose absence from a payload proves nothing. Only the notes of a
	// snapshot can reveal that it is new.
	sumAndOptionalCount struct {
		Sum   int
		Count int `msgpack:",omitempty"`
	}
)

func (s sum) plus(amount int) sum                 { return sum{s.Sum + amount} }
func (s sumAndCount) plus(amount int) sumAndCount { return sumAndCount{s.Sum + amount, s.Count + 1} }
func (s sumAndOptionalCount) plus(amount int) sumAndOptionalCount {
	return sumAndOptionalCount{s.Sum + amount, s.Count + 1}
}

// eventSourced is the behaviour of a till. Each occurrence of a reminder adds 1.
type eventSourced[S state[S]] struct {
	persistence.Effects[S, paid]
}

func (b eventSourced[S]) Decide(s S, command any) persistence.Effect[S, paid] {
	switch c := command.(type) {
	case pay:
		return persistence.Reply(b.Persist(paid{c.amount}).Tag(c.tags...), c, c.amount)
	case erase:
		return persistence.Reply(b.Delete(), c, true)
	case reminder.Delivery:
		return persistence.Reply(b.Persist(paid{1}), c, reminder.Done{})
	}
	return persistence.Reply(b.None(), read[S]{}, s)
}

func (eventSourced[S]) Evolve(s S, e paid) S { return s.plus(e.Amount) }

// durable is the behaviour of a till that is a durable state.
type durable struct {
	persistence.StateEffects[sum]
}

func (b durable) Decide(s sum, command any) persistence.Effect[sum, sum] {
	if c, ok := command.(pay); ok {
		return persistence.Reply(b.Persist(s.plus(c.amount)), c, c.amount)
	}
	return persistence.Reply(b.None(), read[sum]{}, s)
}

// till is an entity with an actor system of its own. Its clock moves only when a test advances it.
type till[S any] struct {
	t     *testing.T
	sys   *actor.System
	clock *testkit.Clock
	ref   actor.Ref[any]
}

func spawn[S any](t *testing.T, create func() actor.Receiver[any]) till[S] {
	t.Helper()
	clock := testkit.NewClock()
	clock.Advance(opening.Sub(clock.Now()))
	sys := testkit.New(t, actor.Config{Clock: clock})
	r := sys.Registry()
	require.NoError(t, errors.Join(codec.Register[paid](r, "till.Paid.v1"), codec.Register[S](r, "till.State.v1"), reminder.Register(r)))
	ref, err := actor.SpawnTyped(sys, "till", create)
	require.NoError(t, err)
	return till[S]{t, sys, clock, ref}
}

// start starts an event-sourced till in the release whose state has the type S.
func start[S state[S]](t *testing.T, s Store, id string, snapshotEvery int) till[S] {
	t.Helper()
	cfg := persistence.Config[S]{ID: id, Journal: s, Snapshots: s, SnapshotEvery: snapshotEvery, Epoch: epoch}
	return spawn[S](t, func() actor.Receiver[any] { return persistence.New(eventSourced[S]{}, cfg) })
}

func startDurable(t *testing.T, s Store) till[sum] {
	t.Helper()
	cfg := persistence.Config[sum]{ID: durableID, Journal: s, Epoch: epoch}
	return spawn[sum](t, func() actor.Receiver[any] { return persistence.NewState(durable{}, cfg) })
}

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// try sends p with the digest of its amount.
func (e till[S]) try(p pay) (int, error) {
	return actor.Ask(persistence.WithRequest(bounded(e.t), p.id, []byte(strconv.Itoa(p.amount))), e.ref, p)
}

// pay requires that each payment is confirmed, whether it is new or a retry.
func (e till[S]) pay(payments ...pay) {
	e.t.Helper()
	for _, p := range payments {
		amount, err := e.try(p)
		require.NoError(e.t, err, p.id)
		require.Equal(e.t, p.amount, amount, p.id)
	}
}

func (e till[S]) requireError(want error, p pay) {
	e.t.Helper()
	_, err := e.try(p)
	require.ErrorIs(e.t, err, want, p.id)
}

// erase sends the deletion whose key is [personalKey].
func (e till[S]) erase() {
	e.t.Helper()
	_, err := actor.Ask(bounded(e.t), e.ref, erase{id: key(personalKey)})
	require.NoError(e.t, err)
}

// remind delivers the occurrence of a daily reminder that is due some days after the opening.
func (e till[S]) remind(days int) {
	e.t.Helper()
	due := opening.AddDate(0, 0, days)
	_, err := actor.Ask(bounded(e.t), e.ref, reminder.Delivery{ID: "revision." + strconv.FormatInt(due.UnixNano(), 36), Name: "fee", Due: due})
	require.NoError(e.t, err)
}

func (e till[S]) requireState(want S) {
	e.t.Helper()
	got, err := actor.Ask(bounded(e.t), e.ref, read[S]{})
	require.NoError(e.t, err)
	require.Equal(e.t, want, got)
}

// requireRecovery checks the state, and the number of events that the recovery has replayed for it.
func (e till[S]) requireRecovery(want S, replayed int) {
	e.t.Helper()
	e.requireState(want)
	require.EqualValues(e.t, replayed, persistence.StatsOf(e.sys).Replayed, "the replayed events")
}

// awaitSnapshot waits until the till has saved its first snapshot since its start.
func (e till[S]) awaitSnapshot() {
	e.t.Helper()
	testkit.Eventually(e.t, patience, func() error {
		if stats := persistence.StatsOf(e.sys); stats.Snapshots == 0 {
			return fmt.Errorf("no snapshot is saved, and %d have failed", stats.FailedSnapshots)
		}
		return nil
	})
}

func (e till[S]) stop() { require.NoError(e.t, e.sys.Stop(bounded(e.t))) }
