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

// Events implements [persistence.ReadJournal]. The events of other processes appear within a tenth of a second. A process that
// stops without closing its store delays all readers for five seconds: a store that is being polled yields no new events meanwhile, and
// any other store waits.
func (s *Store) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return func(yield func(persistence.Envelope, error) bool) {
		r := &reader{Store: s}
		storekit.Source{Journal: s.ID(), Survey: r.survey, Fetch: r.fetch, AtEnd: s.atEnd}.Events(ctx, f, after)(yield)
	}
}

// reader is one iteration over events.
type reader struct {
	*Store
	surveyed []tickets.Page // of the last range, if that range had a window
}

// horizon returns how far readers may read now, which includes this process's finished appends if no other process holds them back.
// After a pause, it first finds out which of the other processes are alive.
func (s *Store) horizon(ctx context.Context) (tickets.Horizon, error) {
	if err := s.announcer.flush(ctx); err != nil {
		return tickets.Horizon{}, err
	}
	for {
		h, err := s.register.look(ctx, tickets.Look{})
		if err != nil || !slices.ContainsFunc(h.Unheard, func(log tickets.Log) bool { return log != s.journal.log }) {
			return h, err
		}
		if !pause(ctx, beatEvery/2) {
			return h, ctx.Err()
		}
	}
}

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
	if v.stranded {
		if v, err = r.rescue(ctx, v); err != nil {
			return storekit.Range{}, err
		}
	}
	r.surveyed = v.pages
	if !v.More && v.beyond == 0 && len(v.horizon.Rows) == 0 {
		r.quiet.Store(&quietEnd{end: v.End, top: v.horizon.Top, at: time.Now()})
	}
	return v.Range, nil
}

// rescue raises the top above the pages that no promise is going to cover, and repeats the survey.
func (r *reader) rescue(ctx context.Context, v *survey) (*survey, error) {
	_, newest, err := r.pages.last(ctx, tickets.TimeMax)
	if err != nil {
		return nil, err
	}
	h, err := r.register.look(ctx, tickets.Look{Raise: newest.Time})
	if err != nil {
		return nil, err
	}
	v = &survey{filter: v.filter, after: v.after, window: v.window, horizon: h}
	return v, r.run(ctx, v)
}

const (
	// maxHeldPages is how many pages beyond the horizon a survey inspects.
	maxHeldPages = pagesFirst
	// maxSurveyPages limits the pages of a range, which may have few tickets or none.
	maxSurveyPages = 4096
)

// survey collects the pages of one range.
type survey struct {
	filter  persistence.Filter
	after   persistence.Offset
	window  int
	horizon tickets.Horizon

	storekit.Range
	pages    []tickets.Page
	events   int  // in pages, after the offset
	issued   bool // the journal has a page at the offset
	beyond   int  // the pages beyond the horizon that were inspected
	stranded bool // see tickets.Horizon.Strands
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

// visit takes the next page, and reports whether the survey needs more pages.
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

// visitHeld inspects a page beyond the horizon.
func (v *survey) visitHeld(p tickets.Page) bool {
	v.beyond++
	v.stranded = v.stranded || v.horizon.Strands(p)
	for _, t := range p.Tickets {
		if v.Held.IsZero() && t.MaySelect(v.filter, time.Time{}) {
			v.Held = t.Since()
		}
	}
	return v.Held.IsZero() && v.beyond < maxHeldPages
}

// findEnd completes a survey without a window, which has stopped at its first page.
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

// maxQuiet is how long readers rely on a [quietEnd]. It bounds the delay if a log is sealed without having raised the top.
const maxQuiet = 3 * time.Second

// quietEnd is the end of a journal without open logs. While the register stays the same, the journal has no new pages.
type quietEnd struct {
	end persistence.Offset
	top tickets.Time
	at  time.Time
}

// atEnd lets the poll of a quiet journal take one query.
func (s *Store) atEnd(ctx context.Context, after persistence.Offset) (bool, error) {
	quiet := s.quiet.Load()
	if quiet == nil || quiet.end != after || time.Since(quiet.at) > maxQuiet {
		return false, nil
	}
	h, err := s.horizon(ctx)
	return err == nil && h.Top == quiet.top && len(h.Rows) == 0, err
}
