package persistence_test

import (
	"context"
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// These are three releases of one type: before the field Tip, with it, and after its removal.
type (
	beforeTip struct{ Cents int }
	withTip   struct{ Cents, Tip int }
	afterTip  struct {
		Cents int
		_     struct{} `removed:"Tip"`
	}
	amount interface{ total() int }
	// billing adds up amounts. Every command is an event.
	billing[E amount] struct {
		persistence.Effects[beforeTip, E]
	}
	// lastBill stores its last command as its state.
	lastBill[S amount] struct{ persistence.StateEffects[S] }
)

func (a beforeTip) total() int { return a.Cents }
func (a withTip) total() int   { return a.Cents + a.Tip }
func (a afterTip) total() int  { return a.Cents }

func (b billing[E]) Decide(s beforeTip, command any) persistence.Effect[beforeTip, E] {
	if e, ok := command.(E); ok {
		return b.Persist(e)
	}
	return persistence.Reply(b.None(), balance{}, s.Cents)
}

func (billing[E]) Evolve(s beforeTip, e E) beforeTip { return beforeTip{s.Cents + e.total()} }

func (b lastBill[S]) Decide(s S, command any) persistence.Effect[S, S] {
	switch c := command.(type) {
	case S:
		return b.Persist(c)
	case erase:
		return b.Delete()
	}
	return persistence.Reply(b.None(), balance{}, s.total())
}

// release runs an actor in a release whose type of bills is B, sends it commands, and returns its total.
func release[B amount](t *testing.T, start func() actor.Receiver[any], commands ...any) int {
	t.Helper()
	sys := testkit.New(t)
	require.NoError(t, codec.Register[B](sys.Registry(), "bill.Billed.v1"))
	if _, err := sys.Registry().Of(beforeTip{}); err != nil {
		require.NoError(t, codec.Register[beforeTip](sys.Registry(), "bill.Sum.v1"))
	}
	ref, err := actor.SpawnTyped(sys, "", start)
	require.NoError(t, err)
	for _, command := range commands {
		synctest.Wait() // for the last snapshot
		ref.Tell(command)
	}
	synctest.Wait()
	total, err := actor.Ask(t.Context(), ref, balance{})
	require.NoError(t, err)
	require.NoError(t, sys.Stop(t.Context()))
	return total
}

// oldBill is beforeTip as an event.
type oldBill struct{ Cents int }

func (a oldBill) total() int { return a.Cents }

func bills[E amount](t *testing.T, store *persistence.Memory, times int, e E) int {
	t.Helper()
	cfg := persistence.Config[beforeTip]{ID: id, Journal: store, Snapshots: store, SnapshotEvery: 1, DeleteEvents: true}
	var commands []any
	for range times {
		commands = append(commands, e)
	}
	return release[E](t, func() actor.Receiver[any] { return persistence.New(billing[E]{}, cfg) }, commands...)
}

// tipped returns a store with ten bills of 1 in snapshots, and one with a tip of 100 after the last snapshot.
func tipped(t *testing.T) *persistence.Memory {
	store := persistence.NewMemory()
	bills(t, store, 10, withTip{Cents: 1})
	cfg := persistence.Config[beforeTip]{ID: id, Journal: store, Snapshots: store}
	release[withTip](t, func() actor.Receiver[any] { return persistence.New(billing[withTip]{}, cfg) }, withTip{Tip: 100})
	return store
}

func TestASnapshotOfAnOlderReleaseHidesNoField(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := tipped(t)
		require.Equal(t, 20, bills(t, store, 10, oldBill{1}))
		require.Equal(t, 30, bills(t, store, 10, oldBill{1}), "from its own snapshot")
		older, err := store.LoadSnapshot(t.Context(), id, 29)
		require.NoError(t, err)
		require.EqualValues(t, 10, older.Seq, "incomplete snapshots don't pile up, and the last complete one stays")

		require.Equal(t, 135, bills(t, store, 5, withTip{Cents: 1}))
		require.Len(t, names(t, store, id), 2, "events are deleted again")
	})
}

func TestAFieldThatWasRemovedOnPurposeKeepsNoEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := tipped(t)
		bills(t, store, 5, oldBill{1})
		require.Contains(t, names(t, store, id), uint64(11))
		require.Equal(t, 20, bills(t, store, 5, afterTip{Cents: 1}))
		require.Len(t, names(t, store, id), 2)
	})
}

func lastBills[S amount](t *testing.T, store *persistence.Memory, commands ...any) int {
	t.Helper()
	cfg := persistence.Config[S]{ID: id, Journal: store}
	return release[S](t, func() actor.Receiver[any] { return persistence.NewState(lastBill[S]{}, cfg) }, commands...)
}

func TestADurableStateKeepsUnknownFields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		lastBills[withTip](t, store, withTip{1, 100})
		require.Equal(t, 3, lastBills[oldBill](t, store, oldBill{2}, oldBill{3}))
		require.Equal(t, 103, lastBills[withTip](t, store))

		lastBills[afterTip](t, store, afterTip{Cents: 4})
		require.Equal(t, 4, lastBills[withTip](t, store), "removed on purpose")

		lastBills[withTip](t, store, withTip{1, 100})
		lastBills[oldBill](t, store, erase{}, oldBill{5})
		require.Equal(t, 5, lastBills[withTip](t, store), "deleted")
	})
}

func TestAnAdapterAppliesToAllNamesOfItsType(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[oldBill](reg, "name", codec.Alias("alias")))
	require.NoError(t, codec.Register[withTip](reg, "newer"))
	scope := codec.Scope{Registry: reg}
	_, payload, err := reg.Encode(scope, nil, oldBill{1})
	require.NoError(t, err)
	upcast := func(e oldBill) []amount { return []amount{withTip{Cents: e.Cents}} }
	correct := func(e oldBill) []amount { return []amount{oldBill{100 * e.Cents}} }
	for _, c := range []struct {
		adapter     persistence.Adapter
		name, alias []any
	}{
		{persistence.FromJournal("name", upcast), []any{withTip{Cents: 1}}, []any{withTip{Cents: 1}}},
		{persistence.FromJournal("alias", upcast), []any{withTip{Cents: 1}}, []any{withTip{Cents: 1}}},
		{persistence.FromJournal("alias", correct), []any{oldBill{1}}, []any{oldBill{100}}},
		{persistence.FromJournal("alias", func(oldBill) []amount { return nil }), []any{oldBill{1}}, []any{}},
		{persistence.Drop("name"), nil, nil},
		{persistence.Drop("alias"), []any{oldBill{1}}, nil},
	} {
		adapters, err := persistence.NewAdapters(reg, c.adapter)
		require.NoError(t, err)
		for name, want := range map[string][]any{"name": c.name, "alias": c.alias} {
			got, err := adapters.Decode(scope, persistence.Event{Name: name, Payload: payload})
			require.NoError(t, err)
			require.ElementsMatch(t, want, got, name)
		}
	}
}

// Two releases of a state with a list.
type (
	oldBills struct{ Bills []oldBill }
	newBills struct{ Bills []withTip }
)

func (oldBills) total() int   { return 0 }
func (s newBills) total() int { return s.Bills[0].total() }

func TestACommandThatWouldLoseAnUnknownFieldIsUnavailableAndNotInvalid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		lastBills[newBills](t, store, newBills{[]withTip{{1, 100}}})
		sys := testkit.New(t)
		require.NoError(t, codec.Register[oldBills](sys.Registry(), "bill.Billed.v1"))
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[any] {
			return persistence.NewState(lastBill[oldBills]{}, persistence.Config[oldBills]{ID: id, Journal: store})
		})
		require.NoError(t, err)
		_, err = actor.AskAs[int](t.Context(), ref, oldBills{[]oldBill{{2}}}) // ambiguous: either a changed bill or a different one
		require.ErrorIs(t, err, persistence.ErrUnavailable)
		require.NotErrorIs(t, err, persistence.ErrInvalid)
		require.True(t, errclass.Of(err).Blameless(), "a feed repeats the record")
		require.ErrorContains(t, err, "Bills.Tip")
		require.ErrorContains(t, err, `troupe:"key"`)
		require.NoError(t, sys.Stop(t.Context()))
		require.Equal(t, 101, lastBills[newBills](t, store))
	})
}

// tab has structs under map keys.
type tab[B any] struct{ ByGuest map[string]B }

func (tab[B]) total() int { return 0 }

func TestADroppedOldFieldIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, logs := persistence.NewMemory(), testkit.NewLogs(t)
		storeUnmarked(t, store, tab[withTip]{map[string]withTip{"ann": {1, 100}, "bob": {2, 200}}})
		sys := testkit.New(t, actor.Config{Logger: logs.Logger()})
		require.NoError(t, codec.Register[tab[oldBill]](sys.Registry(), "bill.Billed.v1"))
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[any] {
			return persistence.NewState(lastBill[tab[oldBill]]{}, persistence.Config[tab[oldBill]]{ID: id, Journal: store})
		})
		require.NoError(t, err)
		warningsAfter := func(first, second string) int {
			ref.Tell(tab[oldBill]{map[string]oldBill{first: {1}, second: {3}}})
			synctest.Wait()
			return logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: `troupe:"key"`, Fields: map[string]string{"field": "ByGuest.Tip"}})
		}
		require.Zero(t, warningsAfter("ann", "bob"))
		require.Equal(t, 1, warningsAfter("eve", "bob"))
		require.Equal(t, 1, warningsAfter("eve", "tom"))
	})
}

// storeUnmarked stores a bill as releases 0.3 and 0.4 did.
func storeUnmarked[B any](t *testing.T, store *persistence.Memory, bill B) {
	t.Helper()
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[B](reg, "bill.Billed.v1"))
	last, err := store.HighestSeq(t.Context(), id)
	require.NoError(t, err)
	event := persistence.Event{Seq: last + 1, Name: "bill.Billed.v1", Payload: encoded(t, reg, bill), Time: time.Now()}
	require.NoError(t, store.Append(t.Context(), id, actor.Epoch{}, []persistence.Event{event}))
}

func TestAnUnmarkedStateKeepsItsFieldsAndRefusesNoCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		storeUnmarked(t, store, newBills{[]withTip{{1, 100}}})
		lastBills[oldBills](t, store, oldBills{[]oldBill{{1}, {5}}})
		require.Equal(t, 101, lastBills[newBills](t, store))
		lastBills[oldBills](t, store, oldBills{[]oldBill{{2}, {5}}})
		require.Equal(t, 102, lastBills[newBills](t, store))
	})
}

func TestAnUnmarkedEventOrSnapshotKeepsNoEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		storeUnmarked(t, store, withTip{1, 100})
		snap := persistence.Snapshot{PersistenceID: id, Seq: 1, Name: "bill.Sum.v1", Payload: []byte("\x82\xa5Cents\x01\xa3Fee\x07")}
		require.NoError(t, store.SaveSnapshot(t.Context(), snap))
		storeUnmarked(t, store, withTip{1, 100})
		require.Equal(t, 7, bills(t, store, 5, oldBill{1}))
		require.Len(t, names(t, store, id), 2)
		older, err := store.LoadSnapshot(t.Context(), id, 4)
		require.NoError(t, err)
		require.Zero(t, older.Seq)
	})
}

// saveSnapshotOf04 stores a snapshot of one cent as commit d0304d9a does if it lacks the field Tip.
func saveSnapshotOf04(t *testing.T, store *persistence.Memory) {
	t.Helper()
	require.NoError(t, store.SaveSnapshot(t.Context(), persistence.Snapshot{
		PersistenceID: id, Seq: 1, Name: "troupe.persistence.Remembering.v1",
		Payload: []byte("\x01\x00\x01\x01\x12bill.Billed.v1\x00Tip\x00\x0bbill.Sum.v1\x81\xa5Cents\x01"),
	}))
}

func TestASnapshotOf04KeepsEventsOnlyForMarkedFields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		storeUnmarked(t, store, withTip{1, 100})
		saveSnapshotOf04(t, store)
		require.Equal(t, 6, bills(t, store, 5, oldBill{1}))
		require.Len(t, names(t, store, id), 2)

		store = persistence.NewMemory()
		storeUnmarked(t, store, withTip{1, 100})
		saveSnapshotOf04(t, store)
		require.Equal(t, 101, bills(t, store, 0, withTip{}), "a release with the field skips the snapshot")

		store = persistence.NewMemory()
		bills(t, store, 1, withTip{1, 100})
		require.NoError(t, store.DeleteSnapshots(t.Context(), id, 0, 1))
		saveSnapshotOf04(t, store) // after a rollback
		require.Equal(t, 6, bills(t, store, 5, oldBill{1}))
		require.Equal(t, 106, bills(t, store, 0, withTip{}))
	})
}

func TestASnapshotListsTheFieldsOfUnmarkedEvents(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, *persistence.Memory){
		"no snapshot": func(*testing.T, *persistence.Memory) {}, "a snapshot of 0.4": saveSnapshotOf04,
	} {
		synctest.Test(t, func(t *testing.T) {
			store := persistence.NewMemory()
			storeUnmarked(t, store, withTip{1, 100})
			prepare(t, store)
			cfg := persistence.Config[beforeTip]{ID: id, Journal: store, Snapshots: store, SnapshotEvery: 1}
			for range 4 { // each snapshot passes the list on
				release[oldBill](t, func() actor.Receiver[any] { return persistence.New(billing[oldBill]{}, cfg) }, oldBill{1})
			}
			require.Equal(t, 105, bills(t, store, 0, withTip{}), name)
			require.Equal(t, 110, bills(t, store, 5, withTip{Cents: 1}), name)
			require.Len(t, names(t, store, id), 2, name)
		})
	}
}

func TestAFieldOfUnmarkedEventsReturnsAsFarAsTheEventsRemain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		bills(t, store, 10, withTip{Cents: 1})
		storeUnmarked(t, store, withTip{1, 100})
		bills(t, store, 1, oldBill{1})
		require.Equal(t, 112, bills(t, store, 0, withTip{}), "from the last complete snapshot")

		store = persistence.NewMemory()
		storeUnmarked(t, store, withTip{1, 100})
		bills(t, store, 9, oldBill{1})
		storeUnmarked(t, store, withTip{1, 1000})
		bills(t, store, 1, oldBill{1})
		require.NotContains(t, names(t, store, id), uint64(1))
		require.Equal(t, 1017, bills(t, store, 5, withTip{Cents: 1}), "from the oldest snapshot")
		require.Equal(t, 1017, bills(t, store, 0, withTip{}))
		require.Len(t, names(t, store, id), 2)
	})
}

func TestTheListOfObsoleteFieldsKeepsItsStoredForm(t *testing.T) {
	// Commit a0c136a5 first wrote the list, which is the first record. The snapshot's notes follow it.
	const name = "troupe.persistence.Remembering.v1"
	const notes = "\x00\x03\x01\x0c\x00fields b\x7f\xfeU\x00" + "\x16\x00troupe.feed.positions\x00\x00"
	const payload = "\x03\x00\x02\x01\x12bill.Billed.v1\x00Tip\x00" + notes + "\x0bbill.Sum.v1\xdf\x00\x00\x00\x01\xa5Cents\x02"
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		ignoreTip(t, store, 100)
		snap, err := store.LoadSnapshot(t.Context(), id, persistence.SeqMax)
		require.NoError(t, err)
		require.Equal(t, name, snap.Name)
		require.Equal(t, payload, string(snap.Payload))
		require.Equal(t, 102, bills(t, store, 0, withTip{}))
	})
}

// ignoreTip stores two bills of one cent, the first unmarked and with a tip, and a snapshot that lacks the tip.
func ignoreTip(t *testing.T, store *persistence.Memory, tip int) {
	t.Helper()
	storeUnmarked(t, store, withTip{1, tip})
	cfg := persistence.Config[beforeTip]{ID: id, Journal: store, Snapshots: store, SnapshotEvery: 2}
	release[oldBill](t, func() actor.Receiver[any] { return persistence.New(billing[oldBill]{}, cfg) }, oldBill{1})
}

// flawedJournal replays one event with a flaw.
type flawedJournal struct {
	persistence.Journal
	seq  uint64
	flaw func(*persistence.Event) error
}

func (j *flawedJournal) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		for e, err := range j.Journal.Replay(ctx, id, from, to) {
			if e.Seq == j.seq {
				err = j.flaw(&e)
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

// tipsDespite recovers from five events with snapshots at 2 and 4. It returns the total, or -1 after a failure, and the number
// of warnings about the tips.
func tipsDespite(t *testing.T, seq uint64, flaw func(*persistence.Event) error) (total, warnings int) {
	synctest.Test(t, func(t *testing.T) {
		store, logs := persistence.NewMemory(), testkit.NewLogs(t)
		ignoreTip(t, store, 100)
		ignoreTip(t, store, 1000)
		storeUnmarked(t, store, oldBill{1})
		sys := testkit.New(t, actor.Config{Logger: logs.Logger()})
		require.NoError(t, codec.Register[withTip](sys.Registry(), "bill.Billed.v1"))
		require.NoError(t, codec.Register[beforeTip](sys.Registry(), "bill.Sum.v1"))
		cfg := persistence.Config[beforeTip]{ID: id, Journal: &flawedJournal{store, seq, flaw}, Snapshots: store}
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[any] { return persistence.New(billing[withTip]{}, cfg) })
		require.NoError(t, err)
		if total, err = actor.Ask(t.Context(), ref, balance{}); err != nil {
			total = -1
		}
		warnings = logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: "can't be replayed", Fields: map[string]string{"field": "Tip"}})
	})
	return total, warnings
}

func TestARegainedFieldFailsNoRecoveryThatASnapshotAllows(t *testing.T) {
	for name, flaw := range map[string]func(*persistence.Event) error{
		"unregistered": func(e *persistence.Event) error { e.Name = "bill.Retired.v1"; return nil },
		"undecodable":  func(e *persistence.Event) error { e.Payload = []byte{0xc1}; return nil },
		"damaged":      func(*persistence.Event) error { return persistence.ErrCorrupt },
	} {
		for seq, want := range map[uint64]int{1: 1005, 2: 1005, 3: 5, 4: 5} {
			total, warnings := tipsDespite(t, seq, flaw)
			require.Equal(t, want, total, "%s event %d", name, seq)
			require.Equal(t, 1, warnings, "%s event %d", name, seq)
		}
		total, _ := tipsDespite(t, 5, flaw)
		require.Equal(t, -1, total, "no snapshot contains the %s event", name)
	}
	total, _ := tipsDespite(t, 2, func(*persistence.Event) error { return persistence.ErrUnavailable })
	require.Equal(t, -1, total, "an outage gives up no field")
}

func TestAStateThatCountsDownToZeroKeepsItsUnknownFields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := persistence.NewMemory()
		lastBills[withTip](t, store, withTip{2, 100})
		require.Equal(t, 1, lastBills[oldBill](t, store, oldBill{1}))
		require.Equal(t, 1, lastBills[oldBill](t, store, oldBill{}), "the older release refuses the last step, which looks like a reset")
		require.Equal(t, 101, lastBills[withTip](t, store))
		require.Equal(t, 100, lastBills[withTip](t, store, withTip{0, 100}))
	})
}

func TestAnAdapterForAnAliasCannotFailEventsOfTheCurrentName(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[withTip](reg, "name", codec.Alias("alias")))
	adapters, err := persistence.NewAdapters(reg, persistence.FromJournal("alias", func(e withTip) []amount {
		return []amount{withTip{e.Cents, e.Cents / e.Tip}} // under the alias, Tip was a divisor
	}))
	require.NoError(t, err)
	event := persistence.Event{Name: "name", Payload: encoded(t, reg, withTip{Cents: 5})}
	got, err := adapters.Decode(codec.Scope{Registry: reg}, event)
	require.NoError(t, err)
	require.Equal(t, []any{withTip{Cents: 5}}, got)
	event.Name = "alias"
	_, err = adapters.Decode(codec.Scope{Registry: reg}, event)
	require.ErrorContains(t, err, "divide by zero")
}
