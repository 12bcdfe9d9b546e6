package projection

import (
	"context"
	"errors"
	"maps"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// An error of the network may mean that the whole target is down, or that the address of one persistence id is dead. A
// projection with SkipAfter finds out by probing: right after a failure of the event, it gives the target later events of
// other ids. The failures count only if such an event succeeds, and the failing event then fails again. The failing event
// comes first after each pause, so an outage that ends in a pause changes no order.
//
// A probe never moves the progress, so a restart loses nothing. Only an event of the failing event's type is evidence,
// because a handler may ignore other types without calling its target. A handler may also ignore some events of that type, so
// once a handler has failed with an HTTP request, only a probe with an HTTP response is evidence.

// probeMode is how a target takes an event ahead of the progress.
type probeMode uint8

const (
	probeNever    probeMode = iota // the target may count on getting each event once
	probeKeeps                     // the event is handled, and comes again only after a restart
	probeRollback                  // the transaction is rolled back, and the event comes again in its turn
)

// errRolledBack is the result of a probe that has succeeded in a transaction.
var errRolledBack = errors.New("the events were only tried, and their transaction is rolled back")

const (
	// probeIDsMax limits the ids that a round remembers, and those with events that were handled ahead.
	probeIDsMax = 4096
	// probeReadMax is how many events a probe reads at once.
	probeReadMax = 256
	// Between two tries of the failing event, at most probesMax probes run, of which at most failedProbesMax fail.
	probesMax       = 512
	failedProbesMax = 8
)

// httpUse is what net/http has reported about the requests of one call of a handler.
type httpUse struct{ requested, answered atomic.Bool }

// apply gives events to the target. If the projection may probe, apply observes the handler's HTTP requests.
func (c *call) apply(ctx context.Context, cfg Config, events []Event, from, to Progress) error {
	if cfg.SkipAfter > 0 {
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			GetConn:              func(string) { c.http.requested.Store(true) },
			GotFirstResponseByte: func() { c.http.answered.Store(true) },
		})
	}
	return cfg.Target.Apply(ctx, cfg.Name, cfg.Epoch, events, from, to)
}

// round is one pass over the events behind the failing event.
type round struct {
	after persistence.Offset // how far the round has got
	// closed has the ids whose further events have to wait, because an earlier event isn't handled. The value says that the
	// id has failed with an unclear error. closed is nil before the round.
	closed map[string]bool

	probesLeft, failuresLeft int // until the next try of the failing event
}

// evidence is the success of a probe.
type evidence struct {
	at       time.Time
	typeName string
	upTo     persistence.Offset // the events up to here were waiting then
	// suspects has the ids that had failed before. The value says that the id has failed again since.
	suspects map[string]bool
}

// probing is what a projection has learned from its probes.
type probing struct {
	evidence evidence
	ahead    map[string]persistence.Offset // the last event of an id that was handled ahead of the progress
	// needsResponse says that a call with an HTTP request has failed. It stays set, because an open circuit breaker makes no request.
	needsResponse bool
}

// failed records a call of the target that has failed.
func (s *probing) failed(c *call) {
	if c.http.requested.Load() && !s.needsResponse {
		s.needsResponse, s.evidence = true, evidence{}
	}
}

// mayProbe reports whether a probe is next. Probes don't wait for the pause after a failure.
func (p *projection) mayProbe() bool {
	return p.failures.round.isDue() && p.known && len(p.changes) == 0 && p.halt.kind == notHalted && !p.status.Paused
}

// blames reports whether an unclear failure is due to its event. The first failure after the evidence has to come soon,
// because a later one may be another outage.
func (p *projection) blames(now time.Time, a attempt) bool {
	e, id := p.probing.evidence, a.last.PersistenceID
	again, suspect := e.suspects[id]
	if !suspect || a.last.Name != e.typeName || e.upTo.Before(a.last.Offset) {
		return false
	}
	if !again && now.Sub(e.at) > 2*p.cfg.handleTimeout() {
		return false
	}
	e.suspects[id] = true
	return true
}

// allowProbes lets the round continue before the next try of the failing event, or begins a round.
func (r *round) allowProbes(failing attempt) {
	if r.closed == nil {
		r.after, r.closed = failing.reached, map[string]bool{failing.last.PersistenceID: true}
	}
	r.probesLeft, r.failuresLeft = probesMax, failedProbesMax
}

func (r *round) isDue() bool { return r.probesLeft > 0 && r.failuresLeft > 0 }

// handled forgets what the success of a batch has made obsolete.
func (s *probing) handled(b batch) {
	isSuspect := func(e Event) bool {
		_, suspect := s.evidence.suspects[e.PersistenceID]
		return suspect && e.Name == s.evidence.typeName
	}
	if len(s.evidence.suspects) > 0 && slices.ContainsFunc(b.events, isSuspect) { // the failures were an outage
		s.evidence = evidence{}
	}
	maps.DeleteFunc(s.ahead, func(_ string, last persistence.Offset) bool { return !b.reached.Before(last) })
}

// withoutHandled removes the events that were handled ahead.
func withoutHandled(events []Event, ahead map[string]persistence.Offset) []Event {
	if len(ahead) == 0 {
		return events
	}
	return slices.DeleteFunc(events, func(e Event) bool { return !ahead[e.PersistenceID].Before(e.Offset) })
}

// prober chooses the events of one probe, outside of the actor's turns.
type prober struct {
	reader   reader
	mode     probeMode
	progress persistence.Offset
	typeName string // of the failing event
	closed   map[string]bool
	ahead    map[string]persistence.Offset
}

// choice is the result of [prober.choose].
type choice struct {
	events  []Event            // of one id; none: there is nothing to try up to reached
	closes  string             // an id that can't be tried
	reached persistence.Offset // the round continues after this offset
	read    persistence.Offset // the end of the read
	more    bool               // there may be events after reached
}

// choose returns the next events that can be tried without breaking the order of their id.
func (q prober) choose(ctx context.Context) (choice, error) {
	b, err := q.reader.read(ctx)
	if err != nil && b.stored > 0 {
		return choice{closes: b.last.PersistenceID, reached: b.reached, more: true}, nil
	}
	if err != nil {
		return choice{}, err
	}
	events := withoutHandled(b.events, q.ahead)
	at := slices.IndexFunc(events, q.accepts)
	if at < 0 {
		return choice{reached: b.reached, more: b.more}, nil
	}
	next := events[at]
	c := choice{reached: next.Offset, read: b.reached, more: true}
	if q.remembers(next.PersistenceID) {
		c.events = slices.DeleteFunc(events, func(e Event) bool { return e.Offset != next.Offset })
	} else {
		c.events = q.waitingUpTo(ctx, next)
		if c.events == nil {
			c.closes = next.PersistenceID
		}
	}
	return c, nil
}

// accepts reports whether an event is worth a probe. An event of another type is no evidence, but its id needn't wait.
func (q prober) accepts(e Event) bool {
	if _, closed := q.closed[e.PersistenceID]; closed {
		return false
	}
	return e.Name == q.typeName || q.remembers(e.PersistenceID)
}

// remembers reports whether the events of an id are handled ahead one by one. Otherwise each probe begins with the id's first
// unhandled event.
func (q prober) remembers(id string) bool { return q.mode == probeKeeps && hasRoom(q.ahead, id) }

// waitingUpTo returns the unhandled events of an id up to last; nil if one read doesn't yield them all.
func (q prober) waitingUpTo(ctx context.Context, last Event) []Event {
	r := q.reader
	r.cfg.Filter, r.from.offset = persistence.Filter{ID: last.PersistenceID}, q.progress
	b, err := r.read(ctx)
	if err != nil || b.reached.Before(last.Offset) {
		return nil
	}
	events := slices.DeleteFunc(b.events, func(e Event) bool {
		return last.Offset.Before(e.Offset) || !q.reader.cfg.Filter.Matches(e.Event)
	})
	if len(events) == 0 || events[len(events)-1].Offset != last.Offset {
		return nil
	}
	return events
}

// probe gives the target the next events of the round.
func (p *projection) probe(ctx *actor.Context) {
	cfg, progress, r := p.cfg, p.status.Progress, &p.failures.round
	q := prober{p.reader(ctx, probeReadMax), p.failures.event.probeMode, progress.Offset, p.failures.event.last.Name, maps.Clone(r.closed), maps.Clone(p.probing.ahead)}
	q.reader.from, q.reader.seeking = cursor{offset: r.after, plain: p.cursor.plain, checked: true}, false
	r.probesLeft--
	var c choice
	p.run(ctx, func(limited context.Context, t *task) (err error) {
		if c, err = q.choose(limited); err != nil || len(c.events) == 0 {
			return err
		}
		if !t.enter() {
			return context.Canceled
		}
		t.call.probing = true
		return t.call.apply(limited, cfg, c.events, progress, progress)
	}, func(t *task, err error) {
		switch {
		case t.entered():
			p.probed(ctx, c, t.call, err)
		case err != nil || !c.more: // c may still belong to an abandoned task if there is an error
			*r = round{}
		default:
			r.after = c.reached
			r.close(c.closes, false)
		}
	})
}

// close keeps the further events of an id out of the round, and ends a round that knows too many ids. id may be empty.
func (r *round) close(id string, suspect bool) {
	if len(r.closed) >= probeIDsMax {
		*r = round{}
	} else if id != "" {
		r.closed[id] = suspect
	}
}

// probed records the result of a probe.
func (p *projection) probed(ctx *actor.Context, c choice, made *call, err error) {
	r, last := &p.failures.round, c.events[len(c.events)-1]
	id := last.PersistenceID
	r.after = c.reached
	if err != nil && !errors.Is(err, errRolledBack) {
		p.probing.failed(made)
		r.failuresLeft--
		r.close(id, isUnclear(err))
		return
	}
	if made.probeMode == probeKeeps {
		p.probing.remember(id, last.Offset)
	}
	if last.Name != p.failures.event.last.Name || p.probing.needsResponse && !made.http.answered.Load() {
		return
	}
	suspects := map[string]bool{}
	for other, unclear := range r.closed { //det:ok a copy
		if unclear {
			suspects[other] = false
		}
	}
	p.probing.evidence = evidence{at: ctx.Now(), typeName: last.Name, upTo: c.read, suspects: suspects}
	*r = round{}
	ctx.CancelKey(pauseTimer) // the evidence is about this moment
}

// remember keeps the events of an id up to last from being handled twice, if there is room.
func (s *probing) remember(id string, last persistence.Offset) {
	if s.ahead == nil {
		s.ahead = map[string]persistence.Offset{}
	}
	if hasRoom(s.ahead, id) {
		s.ahead[id] = last
	}
}

func hasRoom(ahead map[string]persistence.Offset, id string) bool {
	_, known := ahead[id]
	return known || len(ahead) < probeIDsMax
}
