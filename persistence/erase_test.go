package persistence_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/testkit"
)

// names returns the type names of an id's stored events, by sequence number.
func names(t *testing.T, j persistence.EventReader, id string) map[uint64]string {
	t.Helper()
	all := map[uint64]string{}
	for e, err := range j.Replay(t.Context(), id, 1, persistence.SeqMax) {
		require.NoError(t, err)
		all[e.Seq] = e.Name
	}
	return all
}

// An actor deletes all its data, and keeps running.
func TestAnActorDeletesItsData(t *testing.T) {
	sys, store := system(t), persistence.NewMemory()
	p := testkit.NewProbe(t, sys)
	cfg := persistence.Config[purse]{Journal: store, Snapshots: store, SnapshotEvery: 2}
	ref := spawn(t, sys, snapshotting(p), cfg)
	require.Equal(t, 30, ask(t, ref, depositAll{Amounts: []int{10, 20}}))
	p.Expect(persistence.SnapshotSaved{Seq: 2})
	require.Zero(t, ask(t, ref, erase{}))
	require.Equal(t, map[uint64]string{3: persistence.DeletedName}, names(t, store, id))
	snap, err := store.LoadSnapshot(t.Context(), id, persistence.SeqMax)
	require.NoError(t, err)
	require.Zero(t, snap.Seq)

	cfg.SnapshotEvery = 0
	for range 2 { // this incarnation, and the next one
		require.Empty(t, ask(t, ref, look{}).History)
		sys.StopActor(ref)
		gone(t, sys, ref)
		ref = spawn(t, sys, wallet{}, cfg)
	}
	require.Equal(t, 5, ask(t, ref, deposit{Amount: 5}), "event 4")
	require.Zero(t, ask(t, ref, erase{}), "and once more")
	require.Equal(t, map[uint64]string{5: persistence.DeletedName}, names(t, store, id))

	fresh := persistence.Config[purse]{ID: "wallet/bob", Journal: store}
	require.Zero(t, ask(t, spawn(t, sys, wallet{}, fresh), erase{}), "there was nothing")
}

// If the store doesn't complete a deletion, the sender is told that it is in doubt. The next recovery
// completes it.
func TestADeletionIsCompletedLater(t *testing.T) {
	for _, which := range []op{persistencetest.OpDeleteTo, persistencetest.OpDeleteSnapshots} {
		t.Run(string(which), func(t *testing.T) {
			sys, memory := system(t), persistence.NewMemory()
			store := persistencetest.NewFaulty(memory, nil)
			p := testkit.NewProbe(t, sys)
			cfg := persistence.Config[purse]{Journal: store, Snapshots: store, SnapshotEvery: 1}
			ref := spawn(t, sys, snapshotting(p), cfg)
			require.Equal(t, 10, ask(t, ref, deposit{Amount: 10}))
			p.Expect(persistence.SnapshotSaved{Seq: 1})
			store.FailNext(1, which, persistencetest.Refuse())
			_, err := actor.Ask(t.Context(), ref, erase{})
			require.ErrorIs(t, err, persistence.ErrInDoubt)
			require.ErrorIs(t, err, persistence.ErrUnavailable)
			require.Zero(t, ask(t, ref, balance{}))
			require.Equal(t, map[uint64]string{2: persistence.DeletedName}, names(t, store, id))
			snap, err := store.LoadSnapshot(t.Context(), id, 1)
			require.NoError(t, err)
			require.Zero(t, snap.Seq)
		})
	}
}

// A snapshot whose save is in progress while the actor deletes its data is removed afterwards.
func TestASnapshotThatIsSavedDuringADeletionIsRemoved(t *testing.T) {
	sys, reached, let := system(t), make(chan struct{}), make(chan struct{})
	store := persistencetest.NewFaulty(persistence.NewMemory(), once(persistencetest.OpSaveSnapshot, 0, persistencetest.Fault{
		Hold: func(context.Context) { close(reached); <-let },
	}))
	p := testkit.NewProbe(t, sys)
	ref := spawn(t, sys, snapshotting(p), persistence.Config[purse]{Journal: store, Snapshots: store, SnapshotEvery: 2})
	require.Equal(t, 30, ask(t, ref, depositAll{Amounts: []int{10, 20}}))
	<-reached
	require.Zero(t, ask(t, ref, erase{}))
	close(let)
	failed := testkit.ExpectAs[persistence.SnapshotFailed](p)
	require.ErrorContains(t, failed.Err, "deleted its data")
	snap, err := store.LoadSnapshot(t.Context(), id, persistence.SeqMax)
	require.NoError(t, err)
	require.Zero(t, snap.Seq)
}

// After a deletion, the actor remembers the deleting command with its answer, and earlier commands
// without theirs.
func TestARepeatedDeletionGetsItsFirstAnswerAndDeletesNothing(t *testing.T) {
	sys, store := system(t), persistence.NewMemory()
	cfg := persistence.Config[purse]{Journal: store, RememberCommands: 10}
	ref, stop := open(t, sys, cfg)
	require.Equal(t, 10, ask(t, ref, payBy("a", 0, 10)))
	bye := pay{ID: persistence.CommandID{Key: "bye"}, How: "delete"}
	require.Zero(t, ask(t, ref, bye))
	for range 2 {
		require.Equal(t, 5, ask(t, ref, payBy("b", 0, 5)))
		require.Zero(t, ask(t, ref, bye), "the answer of the first time")
		require.Equal(t, 5, ask(t, ref, balance{}))
		stop()
		ref, stop = open(t, sys, cfg)
	}
	_, err := actor.Ask(t.Context(), ref, payBy("a", 0, 10))
	require.ErrorIs(t, err, persistence.ErrRepeated)
}

func TestARedeliveryDoesNotBringDeletedDataBack(t *testing.T) {
	sys, store := system(t), persistence.NewMemory()
	cfg := persistence.Config[purse]{Journal: store, Snapshots: store, SnapshotEvery: 1, RememberCommands: 10}
	ref, stop := open(t, sys, cfg)
	ask(t, ref, payBy("ada@example.com", 0, 10))
	ask(t, ref, payBy("importer", 1, 10))
	for range 2 {
		require.Zero(t, ask(t, ref, erase{}))
	}
	for e, err := range store.Replay(t.Context(), id, 1, persistence.SeqMax) {
		require.NoError(t, err)
		require.NotContains(t, string(e.Payload), "ada@example.com")
	}
	for round := range 3 {
		for _, again := range []pay{payBy("ada@example.com", 0, 10), payBy("importer", 1, 10)} {
			_, err := actor.Ask(t.Context(), ref, again)
			require.ErrorIs(t, err, persistence.ErrRepeated)
		}
		if round > 0 {
			require.Equal(t, 5, ask(t, ref, payBy("importer", 2, 5)))
		}
		stop()
		ref, stop = open(t, sys, cfg)
	}
}

func TestAnActorWithoutRecoveryCompletesADeletion(t *testing.T) {
	sys, store := system(t), used(t)
	require.NoError(t, store.Append(t.Context(), id, actor.Epoch{}, []persistence.Event{{Seq: 2, Name: persistence.DeletedName}}))
	ask(t, spawn(t, sys, wallet{}, persistence.Config[purse]{Journal: store, SkipRecovery: true}), balance{})
	require.Equal(t, map[uint64]string{2: persistence.DeletedName}, names(t, store, id))
}

// Deleting a durable state also deletes the earlier states that the journal still has.
func TestAStateIsDeletedWithItsPast(t *testing.T) {
	sys, store := testkit.New(t), persistence.NewMemory()
	require.NoError(t, codec.Register[Profile](sys.Registry(), "test.Profile.v1"))
	p := startProfile(t, sys, store)
	for range 3 {
		_, err := actor.Ask(t.Context(), p, like{What: "pens"})
		require.NoError(t, err)
	}
	testkit.ExpectReply(t, p, forget{}, Profile{Name: "nobody"})
	require.Equal(t, map[uint64]string{4: persistence.DeletedName}, names(t, store, "profile/ada"))
}

func TestAnInterruptedDeletionRemovesASnapshotThatCannotBeRead(t *testing.T) {
	sys, store, ctx := system(t), persistence.NewMemory(), t.Context()
	require.NoError(t, store.Append(ctx, id, actor.Epoch{}, []persistence.Event{{Seq: 1, Name: "gone"}, {Seq: 2, Name: persistence.DeletedName}}))
	require.NoError(t, store.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: id, Seq: 1, Name: "unregistered"}))
	require.NoError(t, store.DeleteTo(ctx, id, actor.Epoch{}, 1))
	require.Empty(t, ask(t, spawn(t, sys, wallet{}, persistence.Config[purse]{Journal: store, Snapshots: store}), look{}).History)
	snap, err := store.LoadSnapshot(ctx, id, persistence.SeqMax)
	require.NoError(t, err)
	require.Zero(t, snap.Seq)
}

// till is a durable state that accepts payments.
type till struct {
	persistence.StateEffects[purse]
}

func (b till) Decide(s purse, p pay) persistence.Effect[purse, purse] {
	e := b.Persist(purse{Balance: s.Balance + p.Amount})
	switch p.How {
	case "delete":
		e = b.Delete()
	case "look":
		e = b.None()
	}
	return persistence.ReplyWith(e, p, func(s purse) int { return s.Balance })
}

func TestARepeatedCommandDoesNotBringBackADeletedState(t *testing.T) {
	sys, store := system(t), persistencetest.NewFaulty(persistence.NewMemory(), nil)
	remembered := 3
	send := func(p pay) (int, error) { // starts a new incarnation for each command
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[pay] {
			return persistence.NewState(till{}, persistence.Config[purse]{ID: id, Journal: store, RememberCommands: remembered})
		})
		require.NoError(t, err)
		defer func() { sys.StopActor(ref); gone(t, sys, ref) }()
		return actor.Ask(t.Context(), ref, p)
	}
	expect := func(want int, p pay) {
		t.Helper()
		got, err := send(p)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	repeated := func(all ...pay) {
		t.Helper()
		for _, p := range all {
			_, err := send(p)
			require.ErrorIs(t, err, persistence.ErrRepeated)
		}
	}
	ada, bye := payBy("ada@example.com", 0, 10), pay{ID: persistence.CommandID{Key: "bye"}, How: "delete"}
	expect(10, ada)
	for n := range 10 { // enough for earlier states to be deleted
		expect(11+n, payBy("importer", uint64(n+1), 1))
		expect(11+n, payBy("importer", uint64(n+1), 1))
	}
	expect(21, pay{Amount: 1})
	repeated(ada, payBy("importer", 10, 1))
	expect(0, bye)
	repeated(ada, payBy("importer", 10, 1))
	for e, err := range store.Replay(t.Context(), id, 1, persistence.SeqMax) {
		require.NoError(t, err)
		require.NotContains(t, string(e.Payload), ada.ID.Key)
	}
	expect(5, pay{Amount: 5})
	repeated(ada, payBy("importer", 10, 1), bye)
	expect(6, payBy("importer", 11, 1))

	store.Decide(func(call op, _ string, _ int) (fault persistencetest.Fault) {
		if call == persistencetest.OpDeleteTo { // every call, because an earlier incarnation's clean-up may come first
			fault = persistencetest.Refuse()
		}
		return fault
	})
	_, err := send(pay{ID: persistence.CommandID{Key: "again"}, How: "delete"})
	require.ErrorIs(t, err, persistence.ErrInDoubt)
	store.Decide(nil)
	remembered = 0
	expect(0, pay{How: "look"})
	require.Len(t, names(t, store, id), 3, "the deletion and its remembered commands")
}

// Commit 7a3f5a9c wrote this durable state, with the digest of an earlier command and the reply to the last command.
func TestStoredCommandsOfADurableStateStillDeduplicate(t *testing.T) {
	sys, store := system(t), persistence.NewMemory()
	const digest = ",\x98\xae\x93f2\xf8;c\xbb\f\x98\x1d\xfc\x19<"
	require.NoError(t, store.Append(t.Context(), id, actor.Epoch{}, []persistence.Event{
		{Seq: 1, Name: journals.HandledName, Payload: []byte("\bimporter\a\x01\x03int\x01\x14")},
		{Seq: 2, Name: "wallet.Purse.v1", Payload: []byte("\x83\xa7Balance\n\xa7History\xc0\xa6Frozen\xc2")},
		{Seq: 3, Name: journals.HandledName, Payload: []byte("\x0e\x00troupe.erased\x00\x01\x10" + digest + "\x01\a")},
		{Seq: 4, Name: journals.HandledName, Payload: []byte("\x03ada\x00\x01\x03int\x01\x1e")},
		{Seq: 5, Name: "wallet.Purse.v1", Payload: []byte("\x83\xa7Balance\x0f\xa7History\xc0\xa6Frozen\xc2")},
	}))
	ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[pay] {
		return persistence.NewState(till{}, persistence.Config[purse]{ID: id, Journal: store, RememberCommands: 3})
	})
	require.NoError(t, err)
	_, err = actor.Ask(t.Context(), ref, payBy("importer", 7, 10))
	require.ErrorIs(t, err, persistence.ErrRepeated)
	testkit.ExpectReply(t, ref, payBy("importer", 8, 1), 16)
	testkit.ExpectReply(t, ref, payBy("ada", 0, 5), 15)
}
