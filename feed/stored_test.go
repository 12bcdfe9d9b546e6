package feed_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Commit 36d95d03 wrote this snapshot and these events, for the first record of each partition.
func TestStoredPositionsStillDeduplicate(t *testing.T) {
	run(t, 2, func(t *testing.T, w *world) {
		const id = "notebook/a"
		require.NoError(t, w.store.Append(t.Context(), id, actor.Epoch{}, []persistence.Event{
			{Seq: 1, Name: journals.HandledName, Payload: []byte("\x16\x00troupe.feed.positions\x00\x01\x10vc\xa1Kg\xccS\xda8j\b\xa2\x0e\xd7\xd0c\x02\x00\x00")},
			{Seq: 2, Name: "test.Note", Payload: []byte("\x81\xa4Text\xa1x")},
			{Seq: 3, Name: journals.HandledName, Payload: []byte("\x16\x00troupe.feed.positions\x00\x01\x10p\x11d\xcf\xfa\xb3\xc93\xa9y\b{\xb4A\xad8\x02\x00\x00")},
			{Seq: 4, Name: "test.Note", Payload: []byte("\x81\xa4Text\xa1y")},
		}))
		require.NoError(t, w.store.SaveSnapshot(t.Context(), persistence.Snapshot{
			PersistenceID: id, Seq: 2, Name: "troupe.persistence.Remembering.v1",
			Payload: []byte("\x01\x16\x00troupe.feed.positions\x00\x01\x10vc\xa1Kg\xccS\xda8j\b\xa2\x0e\xd7\xd0c\x02\x00\x00\ntest.Notes\x81\xa5Texts\x91\xa1x"),
		}))
		w.stored.Snapshots = w.store
		w.append(1, "a", "x")
		w.append(0, "a", "y", "z")
		n := w.start()
		w.catchUp()
		require.Equal(t, []string{"x", "y", "z"}, n.notes(t, "a"))
	})
}

// Commit 7a3f5a9c wrote this durable state with its checkpoint, and the positions of a confirmed and a refused record without events.
func TestStoredPositionsOfRecordsWithoutEventsStillOutlastADeletion(t *testing.T) {
	run(t, 2, func(t *testing.T, w *world) {
		const key, log = "\x16\x00troupe.feed.positions\x00", "vc\xa1Kg\xccS\xda8j\b\xa2\x0e\xd7\xd0c"
		require.NoError(t, w.store.Append(t.Context(), "form/a", actor.Epoch{}, []persistence.Event{
			{Seq: 1, Name: journals.HandledName, Payload: []byte(key + "\x01\x10p\x11d\xcf\xfa\xb3\xc93\xa9y\b{\xb4A\xad8\x02\x00\x00")},
			{Seq: 2, Name: "test.Notes", Payload: []byte("\x81\xa5Texts\x91\xa5first")},
		}))
		require.NoError(t, w.store.Append(t.Context(), "troupe.positions/5be647d049289a052a2c2aa573f822ee", actor.Epoch{}, []persistence.Event{
			{Seq: 1, Name: journals.HandledName, Payload: []byte(key + "\x02\x10" + log + "\x02\x00\x00\x11" + log + "!\x02\x00\x02")},
		}))
		tell, texts := startForms(w)
		require.Equal(t, []string{"first"}, texts())
		tell("delete")
		w.append(0, "a", "first")
		w.append(1, "a", "ignored", "refused")
		w.catchUp()
		require.Empty(t, texts())
		require.Len(t, w.deadLetters(), 1)
	})
}
