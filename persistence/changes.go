package persistence

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence/internal/pageread"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

const (
	// changesWait is how long AwaitChanges waits for a change.
	changesWait = time.Second
	// maxHeld is how long an open transaction may hide later events from a scan of the whole
	// journal. After that, each follower polls the persistence id that it follows instead.
	maxHeld = time.Second
)

// AwaitChanges implements [states.Cursor]. If there are more than eventsMax new events, it skips to
// the end of the journal and reports that any id may have changed. This keeps a few followers from
// reading every event of a busy entity type.
func (c *cursor) AwaitChanges(ctx context.Context, after states.Position, eventsMax int) (states.Changes, error) {
	s, deadline := c.store, c.store.sys.Clock().Now().Add(changesWait)
	journal, readable := journals.UnwrapBreakers(s.cfg.Journal).(ReadJournal)
	if !readable {
		return states.Changes{All: true}, await.Sleep(ctx, s.sys, journals.PollEvery)
	}
	for {
		changes, err := s.pollChanges(ctx, journal, after, eventsMax)
		if err != nil || changes.All || len(changes.IDs) > 0 || !s.sys.Clock().Now().Before(deadline) {
			return changes, err
		}
		after = changes.Next
	}
}

// pollChanges returns the persistence ids that have changed since the position after. If it finds
// no change, it waits for a commit or for journals.PollEvery before it returns.
func (s *storage) pollChanges(ctx context.Context, journal ReadJournal, after states.Position, eventsMax int) (states.Changes, error) {
	var committed actor.Latch
	if n, ok := journal.(Notifier); ok {
		// Subscribe before reading, so that no commit goes unnoticed.
		defer n.Notify(func() { committed.Open() })()
	}
	found, err := runRead(ctx, s, func(l *idleTimeout) (scanned, error) { return s.scanChanges(l, journal, after, eventsMax) })
	switch {
	case err != nil:
		return states.Changes{}, err
	case found.incomplete:
		return states.Changes{All: true, Next: found.Next}, await.Sleep(ctx, s.sys, journals.PollEvery)
	case found.All || len(found.IDs) > 0:
		return found.Changes, nil
	}
	if err := await.Wake(ctx, s.sys, &committed, journals.PollEvery); err != nil {
		return states.Changes{}, err
	}
	return found.Changes, await.Sleep(ctx, s.sys, commitPause)
}

// commitPause is the minimum pause after a poll that found no changes. It limits the read rate when
// commits of other entity types keep waking the poller.
const commitPause = 2 * time.Millisecond

// scanned is the result of scanChanges.
type scanned struct {
	states.Changes
	incomplete bool // whether the scan may have missed changes, so that every id must be polled
}

func (s *storage) scanChanges(l *idleTimeout, journal ReadJournal, after states.Position, eventsMax int) (found scanned, err error) {
	request := scan.Request{After: scan.Offset{Commit: after.Commit, Index: after.Index}, Bytes: followBytes, Skip: !after.Known}
	for {
		request.Events = max(1, min(followEvents, eventsMax-len(found.IDs)))
		ids, page, err := s.idsOf(l, journal, request)
		switch {
		case errors.Is(err, ErrOffsetAhead):
			return scanned{incomplete: true}, nil
		// Skip to the end and report all ids as changed, so that only the followers of the corrupt
		// id see the error.
		case errors.Is(err, ErrCorrupt) && !request.Skip:
			request.Skip = true
			continue
		case err != nil:
			return scanned{}, err
		case !page.Reliable():
			return scanned{incomplete: true}, nil
		}
		found.Next = states.Position{Known: true, Commit: page.Reached.Commit, Index: page.Reached.Index}
		found.incomplete = !page.Held.IsZero() && s.sys.Clock().Now().Sub(page.Held) > maxHeld
		if request.Skip {
			found.IDs, found.All = nil, true
			return found, nil
		}
		found.IDs = append(found.IDs, ids...)
		if !page.More {
			return found, nil
		}
		request.After, request.Window, request.Skip = page.Reached, page.NextWindow, len(found.IDs) >= eventsMax
		l.progress()
	}
}

// idsOf reads one page of events, and returns the persistence id of each event. It stops early if
// the journal doesn't honour the page's limits.
func (s *storage) idsOf(ctx context.Context, journal ReadJournal, request scan.Request) (ids []string, _ *pageread.Page, _ error) {
	events, page := pageread.Read(ctx, journal.Events, offsetOf, Filter{Kind: KindOf(s.cfg.ID)}, pageread.Query{Request: request})
	for e, err := range events {
		if err != nil {
			return nil, nil, err
		}
		ids = append(ids, e.PersistenceID)
		if !page.InStep() {
			break
		}
	}
	return ids, page, nil
}
