package persistence_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// These are the types that earlier releases of the wallet stored.
type (
	movedV1  struct{ By []int }          // one event for any number of changes
	purseV0  struct{ Coins int }         // an earlier form of the state
	nonEvent struct{ Whatever string }   // registered, but not a wallet event
	secret   struct{ hidden int }        // can't be registered
	secretV1 struct{ Shown int }         // the stored form of a secret
	greeted  struct{ Name, Wish string } // event of a removed feature
)

func (secret) isEvent() {}

func moved(e movedV1) (events []event) {
	for _, by := range e.By {
		switch {
		case by == 13:
			panic("unlucky")
		case by == 14:
			events = append(events, nil)
		case by == 15:
			events = append(events, frozenSolid{})
		case by < 0:
			events = append(events, withdrawn{-by})
		default:
			events = append(events, deposited{by})
		}
	}
	return events
}

// adapted returns a system, and adapters for the types that earlier releases stored.
func adapted(t *testing.T) (*actor.System, *persistence.Adapters) {
	t.Helper()
	reg := registry(t)
	require.NoError(t, errors.Join(
		codec.Register[movedV1](reg, "wallet.Moved.v1"),
		codec.Register[purseV0](reg, "wallet.Purse.v0"),
		codec.Register[nonEvent](reg, "wallet.NonEvent.v1"),
		codec.Register[secretV1](reg, "wallet.Secret.v1"),
	))
	adapters, err := persistence.NewAdapters(reg,
		persistence.FromJournal("wallet.Moved.v1", moved),
		persistence.FromJournal("wallet.Purse.v0", func(s purseV0) []purse { return []purse{{Balance: s.Coins}} }),
		persistence.Drop("wallet.Greeted.v1"),
		persistence.ToJournal(func(e secret) secretV1 { return secretV1{e.hidden} }),
		persistence.FromJournal("wallet.Secret.v1", func(e secretV1) []secret {
			if e.Shown == 0 {
				return nil
			}
			return []secret{{e.Shown}}
		}),
	)
	require.NoError(t, err)
	return testkit.New(t, actor.Config{Registry: reg}), adapters
}

// fill appends events to an id in the form in which an earlier release stored them.
func fill(t *testing.T, j persistence.Journal, id string, events ...any) {
	t.Helper()
	reg := registry(t)
	require.NoError(t, errors.Join(
		codec.Register[movedV1](reg, "wallet.Moved.v1"),
		codec.Register[purseV0](reg, "wallet.Purse.v0"),
		codec.Register[nonEvent](reg, "wallet.NonEvent.v1"),
		codec.Register[greeted](reg, "wallet.Greeted.v1"),
	))
	var stored []persistence.Event
	for i, e := range events {
		name, payload, err := reg.Encode(codec.Scope{Registry: reg}, nil, e)
		require.NoError(t, err)
		stored = append(stored, persistence.Event{Seq: uint64(i + 1), Name: name, Payload: payload})
	}
	require.NoError(t, j.Append(context.Background(), id, actor.Epoch{}, stored))
}

func TestOneStoredEventBecomesNoneOneOrMany(t *testing.T) {
	sys, adapters := adapted(t)
	store := persistence.NewMemory()
	fill(t, store, id, movedV1{[]int{10, -3, 5}}, greeted{"Ada", "hello"}, deposited{1}, movedV1{}, movedV1{[]int{2}})
	p := testkit.NewProbe(t, sys)
	w := wallet{signals: func(sig any) { p.PID().Tell(sig) }}
	ref := spawn(t, sys, w, persistence.Config[purse]{Journal: store, Adapters: adapters})
	require.Equal(t, purse{Balance: 15, History: []int{10, -3, 5, 1, 2}}, ask(t, ref, look{}))
	p.Expect(persistence.RecoveryCompleted{Seq: 5})
	require.Equal(t, 20, ask(t, ref, deposit{Amount: 5}), "its events go on with the next number")

	var all []any // what a program sees if it reads the journal directly
	for e, err := range store.Events(t.Context(), persistence.Filter{}, persistence.Offset{}) {
		require.NoError(t, err)
		events, err := adapters.Decode(sys.Scope(), e.Event)
		require.NoError(t, err)
		all = append(all, events...)
	}
	require.Equal(t, []any{deposited{10}, withdrawn{3}, deposited{5}, deposited{1}, deposited{2}, deposited{5}}, all)
}

// heldV0 is an event that the first release stored as JSON.
type heldV0 struct {
	Coins int `json:"coins"`
}

func TestAnEventThatWasStoredAsJSONIsTranslated(t *testing.T) {
	reg := registry(t)
	require.NoError(t, codec.Register[heldV0](reg, "wallet.Held.v0", codec.WithSerializer(codec.JSON{})))
	adapters, err := persistence.NewAdapters(reg, persistence.FromJournal("wallet.Held.v0", func(e heldV0) []deposited {
		return []deposited{{e.Coins}}
	}))
	require.NoError(t, err)
	sys, store := testkit.New(t, actor.Config{Registry: reg}), persistence.NewMemory()
	old := persistence.Event{Seq: 1, Name: "wallet.Held.v0", Payload: []byte(`{"coins": 7}`)}
	require.NoError(t, store.Append(t.Context(), id, actor.Epoch{}, []persistence.Event{old}))
	ref := spawn(t, sys, wallet{}, persistence.Config[purse]{Journal: store, Adapters: adapters})
	require.Equal(t, 9, ask(t, ref, deposit{Amount: 2}))
}

// An event that can't be translated keeps only its own entity from starting. The error reports the
// event's position.
func TestABadEventStopsItsOwnEntityOnly(t *testing.T) {
	sys, adapters := adapted(t)
	for name, c := range map[string]struct {
		event    any
		adapters *persistence.Adapters
		says     []string
	}{
		"the adapter panics":             {movedV1{[]int{13}}, adapters, []string{"wallet.Moved.v1", "panic: unlucky"}},
		"it returns nothing":             {movedV1{[]int{14}}, adapters, []string{"wallet.Moved.v1", "nil event"}},
		"it returns an unregistered one": {movedV1{[]int{15}}, adapters, []string{"wallet.Moved.v1", "frozenSolid is not registered"}},
		"no event of this entity":        {nonEvent{"x"}, adapters, []string{"wallet.NonEvent.v1", "is no event of"}},
		"an unknown name":                {greeted{}, nil, []string{`"wallet.Greeted.v1"`}},
		"Evolve panics":                  {deposited{-1}, adapters, []string{"wallet.Deposited.v1", "evolve: panic: negative deposit"}},
	} {
		t.Run(name, func(t *testing.T) {
			store := persistence.NewMemory()
			fill(t, store, id, deposited{1}, c.event, deposited{1})
			fill(t, store, "wallet/bob", deposited{7})
			bad := spawn(t, sys, wallet{}, persistence.Config[purse]{Journal: store, Adapters: c.adapters})
			_, err := actor.Ask(t.Context(), bad, balance{})
			require.ErrorIs(t, err, persistence.ErrRecovery)
			for _, text := range append(c.says, id, "event 2") {
				require.ErrorContains(t, err, text)
			}
			good := spawn(t, sys, wallet{}, persistence.Config[purse]{ID: "wallet/bob", Journal: store, Adapters: c.adapters})
			require.Equal(t, 7, ask(t, good, balance{}))
		})
	}
}

// vault is a wallet with an event that is stored as another type.
type vault struct{ wallet }

func (v vault) Decide(s purse, c command) persistence.Effect[purse, event] {
	if d, ok := c.(deposit); ok {
		return persistence.ReplyWith(v.Persist(secret{d.Amount}), d, func(s purse) int { return s.Balance })
	}
	return v.wallet.Decide(s, c)
}

func (v vault) Evolve(s purse, e event) purse {
	if e, ok := e.(secret); ok {
		s.Balance += e.hidden
		return s
	}
	return v.wallet.Evolve(s, e)
}

func (vault) Tags(event) []string { return []string{"safe"} }

func TestAnEventIsStoredAsAnotherType(t *testing.T) {
	sys, adapters := adapted(t)
	store := persistence.NewMemory()
	start := func() actor.Ref[command] {
		return testkit.Must(actor.SpawnTyped(sys, "", func() actor.Receiver[command] {
			return persistence.New(vault{}, persistence.Config[purse]{ID: id, Journal: store, Adapters: adapters})
		}))
	}
	ref := start()
	require.Equal(t, 8, ask(t, ref, deposit{Amount: 8}))
	_, err := actor.Ask(t.Context(), ref, deposit{Amount: 0})
	require.ErrorContains(t, err, "the adapter for wallet.Secret.v1 would drop it", "what is acknowledged has to be there later")
	sys.StopActor(ref)
	gone(t, sys, ref)
	require.Equal(t, 8, ask(t, start(), balance{}))
	for e, err := range store.Replay(t.Context(), id, 1, persistence.SeqMax) {
		require.NoError(t, err)
		require.Equal(t, "wallet.Secret.v1", e.Name)
		require.Equal(t, []string{"safe"}, e.Tags)
		require.EqualValues(t, 1, e.Seq)
	}
}

// A snapshot of an earlier release must stay readable, because the events that it covers may have been deleted.
func TestSnapshotsAreTranslated(t *testing.T) {
	sys, adapters := adapted(t)
	store := persistence.NewMemory()
	fill(t, store, id, deposited{1}, deposited{1})
	require.NoError(t, store.DeleteTo(t.Context(), id, actor.Epoch{}, 1))
	name, payload, err := sys.Registry().Encode(sys.Scope(), nil, purseV0{100})
	require.NoError(t, err)
	require.NoError(t, store.SaveSnapshot(t.Context(), persistence.Snapshot{PersistenceID: id, Seq: 1, Name: name, Payload: payload, Time: time.Unix(1, 0)}))
	ref := spawn(t, sys, wallet{}, persistence.Config[purse]{Journal: store, Snapshots: store, Adapters: adapters})
	require.Equal(t, 101, ask(t, ref, balance{}))
}

// saver is a state without history.
type saver struct {
	persistence.StateEffects[purse]
}

func (s saver) Decide(p purse, c command) persistence.Effect[purse, purse] {
	if c, ok := c.(balance); ok {
		return persistence.Reply(s.None(), c, p.Balance)
	}
	return s.Unhandled()
}

func TestWholeStatesAreTranslated(t *testing.T) {
	sys, adapters := adapted(t)
	none, err := persistence.NewAdapters(sys.Registry(), persistence.Drop("wallet.Purse.v0"))
	require.NoError(t, err)
	store := persistence.NewMemory()
	fill(t, store, id, purseV0{5}, purseV0{6})
	start := func(adapters *persistence.Adapters) actor.Ref[command] {
		return testkit.Must(actor.SpawnTyped(sys, "", func() actor.Receiver[command] {
			return persistence.NewState(saver{}, persistence.Config[purse]{ID: id, Journal: store, Adapters: adapters})
		}))
	}
	require.Equal(t, 6, ask(t, start(adapters), balance{}))
	_, err = actor.Ask(t.Context(), start(none), balance{})
	require.ErrorContains(t, err, "adapter for wallet.Purse.v0: it returned 0 states, not one")
}

func TestInvalidAdaptersAreRefused(t *testing.T) {
	reg := registry(t)
	require.NoError(t, codec.Register[movedV1](reg, "wallet.Moved.v1"))
	ok := persistence.FromJournal("wallet.Moved.v1", moved)
	for name, c := range map[string]struct {
		adapters []persistence.Adapter
		is       error
		says     string
	}{
		"nothing":                     {[]persistence.Adapter{{}}, persistence.ErrInvalid, "without a name"},
		"no name":                     {[]persistence.Adapter{persistence.Drop("")}, persistence.ErrInvalid, "without a name"},
		"no name to read":             {[]persistence.Adapter{persistence.FromJournal("", moved)}, persistence.ErrInvalid, "without a name"},
		"two for one name":            {[]persistence.Adapter{ok, persistence.Drop("wallet.Moved.v1")}, persistence.ErrInvalid, "wallet.Moved.v1: there are two"},
		"no function":                 {[]persistence.Adapter{persistence.FromJournal[movedV1, event]("wallet.Moved.v1", nil)}, persistence.ErrInvalid, "nil"},
		"an unknown name":             {[]persistence.Adapter{persistence.FromJournal("wallet.Moved.v2", moved)}, codec.ErrUnregistered, `"wallet.Moved.v2"`},
		"the name of another type":    {[]persistence.Adapter{persistence.FromJournal("wallet.Frozen.v1", moved)}, persistence.ErrInvalid, "takes a persistence_test.movedV1, but the registered type is persistence_test.frozen"},
		"makes an unregistered event": {[]persistence.Adapter{persistence.FromJournal("wallet.Moved.v1", func(movedV1) []secret { return nil })}, codec.ErrUnregistered, "secret"},
		"stores an unregistered one":  {[]persistence.Adapter{persistence.ToJournal(func(secret) secretV1 { return secretV1{} })}, codec.ErrUnregistered, "adapter for persistence_test.secret"},
		"stores an interface":         {[]persistence.Adapter{persistence.ToJournal(func(event) movedV1 { return movedV1{} })}, persistence.ErrInvalid, "one for each type"},
		"a remembered command":        {[]persistence.Adapter{persistence.Drop(journals.HandledName)}, persistence.ErrInvalid, "belongs to package persistence"},
		"the event of a deletion":     {[]persistence.Adapter{persistence.Drop(persistence.DeletedName)}, persistence.ErrInvalid, "belongs to package persistence"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := persistence.NewAdapters(reg, c.adapters...)
			require.ErrorIs(t, err, c.is)
			require.ErrorContains(t, err, c.says)
		})
	}
}
