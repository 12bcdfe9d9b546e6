package storekit_test

import (
	"context"
	"iter"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// listJournal keeps the order of its events in a list, and is read through a Source.
type listJournal struct {
	persistence.Journal
	storekit.Listeners

	mu       sync.Mutex
	events   []persistence.Envelope
	deleted  map[string]uint64
	reported map[string]bool // the last deletion wasn't superseded
	corrupt  uint64          // the Commit of an event that can't be read
}

func newListJournal() *listJournal {
	return &listJournal{Journal: persistence.NewMemory(), deleted: map[string]uint64{}, reported: map[string]bool{}}
}

func (j *listJournal) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.Journal.Append(ctx, id, epoch, events); err != nil {
		return err
	}
	for _, e := range events {
		j.events = append(j.events, persistence.Envelope{Event: e, Offset: persistence.Offset{Commit: uint64(len(j.events) + 1)}})
	}
	j.Tell()
	return nil
}

func (j *listJournal) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	j.deleted[id], j.reported[id] = seq, !storekit.Superseded(ctx)
	return j.Journal.DeleteTo(ctx, id, epoch, seq)
}

func (j *listJournal) all() []persistence.Envelope {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.events
}

func (j *listJournal) OffsetOf(_ context.Context, id string, seq uint64) (persistence.Offset, error) {
	for _, e := range j.all() {
		if e.PersistenceID == id && e.Seq == seq {
			return e.Offset, nil
		}
	}
	return persistence.Offset{}, nil
}

func (j *listJournal) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return storekit.Source{Journal: "list", Survey: j.survey, Fetch: j.fetch}.Events(ctx, f, after)
}

func (j *listJournal) survey(_ context.Context, _ persistence.Filter, after persistence.Offset, window int) (storekit.Range, error) {
	last := uint64(len(j.all()))
	if after.Commit > last {
		return storekit.Range{}, storekit.NeverIssued(after, persistence.Offset{Commit: last})
	}
	end := last
	if window > 0 {
		end = min(last, after.Commit+uint64(window))
	}
	return storekit.Range{End: persistence.Offset{Commit: end}, More: end < last}, nil
}

func (j *listJournal) fetch(_ context.Context, f persistence.Filter, after, end persistence.Offset, page storekit.Page) error {
	for _, e := range j.all()[after.Commit:end.Commit] {
		id := e.PersistenceID
		switch {
		case !f.Matches(e.Event):
		case e.Seq <= j.deleted[id]:
			if j.reported[id] && (e.Seq == j.deleted[id] || f.Tag != "") {
				e.Seq = j.deleted[id]
				page.Deleted(e)
			}
		case e.Offset.Commit == j.corrupt:
			page.Fail(e, persistence.ErrCorrupt)
			return nil
		case !page.Add(e):
			return nil
		}
	}
	return nil
}

func TestAJournalOnASourcePassesTheKit(t *testing.T) {
	persistencetest.ReadJournal(t, func(testing.TB) persistencetest.ReadableJournal { return newListJournal() })
}

func TestAPageEndsAtACorruptEventAndNamesIt(t *testing.T) {
	j := newListJournal()
	j.corrupt = 2
	require.NoError(t, j.Append(t.Context(), "x", actor.Epoch{}, persistencetest.Events("x", actor.Epoch{}, 1, 3)))
	s := &scan.Scan{Request: scan.Request{Events: 10, Bytes: 1 << 20}}
	var errs []error
	for _, err := range j.Events(scan.With(t.Context(), s), persistence.Filter{}, persistence.Offset{}) {
		errs = append(errs, err)
	}
	require.Len(t, errs, 2)
	require.NoError(t, errs[0])
	require.ErrorIs(t, errs[1], persistence.ErrCorrupt)
	require.Equal(t, scan.Event{ID: "x", Seq: 2, Offset: scan.Offset{Commit: 2}}, s.Unreadable)
}

func TestTheWindowShrinksWhenPagesFillUp(t *testing.T) {
	j := newListJournal()
	require.NoError(t, j.Append(t.Context(), "x", actor.Epoch{}, persistencetest.Events("x", actor.Epoch{}, 1, 3)))
	s := &scan.Scan{Request: scan.Request{Events: 1, Bytes: 1 << 20, Window: 4096}}
	for _, err := range j.Events(scan.With(t.Context(), s), persistence.Filter{}, persistence.Offset{}) {
		require.NoError(t, err)
	}
	require.Equal(t, 2048, s.NextWindow)
}
