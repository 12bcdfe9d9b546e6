package cassandra

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// Events implements [persistence.ReadJournal]. The events of other processes appear within a tenth
// of a second. If a writing process stops without closing its store, all readers are delayed for
// five seconds. During that time, Events yields no new events if this Store is being polled
// regularly, and otherwise blocks.
func (s *Store) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return func(yield func(persistence.Envelope, error) bool) {
		r := &reader{Store: s}
		storekit.Source{Journal: s.ID(), Survey: r.survey, Fetch: r.fetch, AtEnd: s.atEnd}.Events(ctx, f, after)(yield)
	}
}

// reader holds the state of one iteration over [Store.Events].
type reader struct {
	*Store
	// surveyed holds the batches of append announcements that were found while determining the next
	// readable range of offsets. The following fetch uses them to locate the events. It is empty if
	// the range had no limit on the number of events.
	surveyed []tickets.Page
}

// horizon returns the position up to which readers may read the journal without skipping an append
// that is still in progress. The position covers this process's finished appends, unless another
// process may still be writing earlier events.
//
// Writing processes report their progress in heartbeats. If this Store hasn't been read recently,
// horizon first waits until each other writer has sent a heartbeat or timed out.
func (s *Store) horizon(ctx context.Context) (tickets.Horizon, error) {
	if err := s.announcer.flush(ctx); err != nil {
		return tickets.Horizon{}, err
	}
	for {
		h, err := s.register.refresh(ctx, tickets.GetHorizon{})
		if err != nil || !slices.ContainsFunc(h.Unheard, func(log tickets.Log) bool { return log != s.journal.log }) {
			return h, err
		}
		if !pause(ctx, beatEvery/2) {
			return h, ctx.Err()
		}
	}
}

// survey determines the next range of offsets that can be read after the offset after. The range
// covers about window events, or all readable events if window is 0.
func (r *reader) survey(ctx context.Context, f persistence.Filter, after persistence.Offset, window int) (storekit.Range, error) {
	if after.Commit >= uint64(tickets.TimeMax) {
		return storekit.Range{}, r.neverIssued(ctx, after)
	}
	h, err := r.horizon(ctx)
	if err != nil {
		return storekit.Range{}, err
	}
	v := &survey{filter: f, after: after, window: window, horizon: h}
	if err := r.run(ctx, v); err != nil {
		return storekit.Range{}, err
	}
	if v.orphaned {
		if v, err = r.raiseAndRepeat(ctx, v); err != nil {
			return storekit.Range{}, err
		}
	}
	r.surveyed = v.pages
	if !v.More && v.beyond == 0 && len(v.horizon.Rows) == 0 {
		r.quiet.Store(&quietEnd{end: v.End, top: v.horizon.Top, at: time.Now()})
	}
	return v.Range, nil
}

// raiseAndRepeat makes the last appends of a deregistered writer readable, which its heartbeats can
// no longer do. It raises the writers' high-water mark, which limits how far readers may read, to
// the newest announced append. It then repeats v, the search for the next readable range of
// offsets.
func (r *reader) raiseAndRepeat(ctx context.Context, v *survey) (*survey, error) {
	_, newest, err := r.pages.last(ctx, tickets.TimeMax)
	if err != nil {
		return nil, err
	}
	h, err := r.register.refresh(ctx, tickets.GetHorizon{Raise: newest.Time})
	if err != nil {
		return nil, err
	}
	v = &survey{filter: v.filter, after: v.after, window: v.window, horizon: h}
	return v, r.run(ctx, v)
}

const (
	// maxHeldPages is how many batches of append announcements a reader inspects beyond the
	// position up to which it may read, in order to report that events are being held back.
	maxHeldPages = pagesFirst
	// maxSurveyPages is the maximum number of pages that one survey collects. A limit on events
	// isn't enough, because trimmed pages may have few tickets or none.
	maxSurveyPages = 4096
)

// survey is the first step of a read in offset order. It determines the next readable range after
// an offset without reading any events, by scanning the records (tickets) with which writers
// announce their appends.
type survey struct {
	filter  persistence.Filter
	after   persistence.Offset
	window  int
	horizon tickets.Horizon

	storekit.Range
	pages  []tickets.Page
	events int  // number of events found after the starting offset
	issued bool // set once the starting offset is known to be valid
	// beyond counts the scanned batches of append announcements that are later than the time up to
	// which readers may read.
	beyond int
	// orphaned is set if the scan found announced appends that aren't readable yet, and whose
	// writer has deregistered. The reader must then make them readable itself; see
	// [tickets.Horizon.IsOrphaned].
	orphaned bool
}

func (r *reader) run(ctx context.Context, v *survey) error {
	v.End, v.issued = v.after, v.after.Commit == 0
	err := r.pages.scan(ctx, tickets.Time(v.after.Commit), func(p tickets.Page) (bool, error) { return v.visit(p), nil })
	switch {
	case err != nil:
		return err
	case !v.issued:
		return r.neverIssued(ctx, v.after)
	case v.window > 0:
		return nil
	}
	return r.findEnd(ctx, v)
}

// visit extends the readable range of offsets by p, the next batch of append announcements, if
// possible. It reports whether the scan should continue.
func (v *survey) visit(p tickets.Page) bool {
	v.issued = v.issued || uint64(p.Time) == v.after.Commit
	switch {
	case !v.issued:
		return false
	case !v.after.Before(p.End()):
		return true
	case p.Time > v.horizon.Time:
		return v.visitHeld(p)
	case v.events >= v.window || len(v.pages) >= maxSurveyPages:
		v.More = true
		return false
	}
	v.pages, v.End = append(v.pages, p), p.End()
	for _, t := range p.Tickets {
		v.events += int(t.Last() + 1 - t.FirstAfter(v.after))
	}
	return true
}

// visitHeld inspects p, a batch of announced appends that readers may not read yet. It records in
// v.Held the time of the first append that may match the filter, and reports whether the scan
// should continue.
func (v *survey) visitHeld(p tickets.Page) bool {
	v.beyond++
	v.orphaned = v.orphaned || v.horizon.IsOrphaned(p)
	for _, t := range p.Tickets {
		if v.Held.IsZero() && t.MaySelect(v.filter, time.Time{}) {
			v.Held = t.Since()
		}
	}
	return v.Held.IsZero() && v.beyond < maxHeldPages
}

// findEnd finds the end of the readable range of offsets for v, when there is no limit on the
// number of events. Instead of scanning all batches of append announcements, it looks up the last
// readable one directly.
func (r *reader) findEnd(ctx context.Context, v *survey) (err error) {
	if v.More {
		v.More = false
		if v.End, _, err = r.pages.last(ctx, v.horizon.Time); err != nil {
			return err
		}
		err = r.pages.scan(ctx, v.horizon.Time+1, func(p tickets.Page) (bool, error) { return v.visitHeld(p), nil })
	}
	if err == nil && v.beyond > 0 {
		v.Newest, _, err = r.pages.last(ctx, tickets.TimeMax)
	}
	return err
}

func (r *reader) neverIssued(ctx context.Context, after persistence.Offset) error {
	common, _, err := r.pages.last(ctx, tickets.Time(min(after.Commit, uint64(tickets.TimeMax))))
	if err != nil {
		return err
	}
	return storekit.NeverIssued(after, common)
}

// maxQuiet is how long readers trust the cached end of an idle journal ([quietEnd]). It bounds
// their delay if a writer has come and gone without raising the high-water mark.
const maxQuiet = 3 * time.Second

// quietEnd caches the journal's end offset at a time when no writer was registered. As long as no
// writer registers and the high-water mark top is unchanged, there are no new events.
type quietEnd struct {
	end persistence.Offset
	top tickets.Time
	at  time.Time
}

// atEnd reports whether the offset after is known to still be the end of an idle journal. It lets a
// poll finish with a single query.
func (s *Store) atEnd(ctx context.Context, after persistence.Offset) (bool, error) {
	quiet := s.quiet.Load()
	if quiet == nil || quiet.end != after || time.Since(quiet.at) > maxQuiet {
		return false, nil
	}
	h, err := s.horizon(ctx)
	return err == nil && h.Top == quiet.top && len(h.Rows) == 0, err
}
