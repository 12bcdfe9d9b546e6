package feed

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/internal/local/errclass/clusterclass"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

const (
	// maxDeadLetters is how many records one call of Config.DeadLetter gets.
	maxDeadLetters = 256
	// A partition looks at its oldest record every checkEvery, and reports a record that has been the oldest
	// for stalledAfter.
	checkEvery   = 5 * time.Second
	stalledAfter = 30 * time.Second
	// decodeSlice is the time after which a turn decodes no further record, so that the decoded records are sent,
	// and answers and a stop are seen.
	decodeSlice = 10 * time.Millisecond
)

// destination is the entities of a feed, without the type of their messages.
type destination struct {
	decode func(r *Record) (msg any, id string, err error) // id is empty unless Config.EntityID is set
	byKey  bool
	check  func(id string) error
	ref    func(id string) actor.PID
}

// Messages to a partition's actor. Fetch, answered, drain and decodeMore come through the inbox.
type (
	answered struct {
		lane   *lane
		result relay.Result
	}
	retryLane        struct{ lane *lane }
	retryDecode      struct{}
	decodeMore       struct{}
	retryDeadLetters struct{}
	check            struct{}
	drain            struct{}
)

// partition is the actor that takes the records of an assigned partition to their entities.
type partition struct {
	*buffer
	to     destination
	random *rand.Rand

	window   *window
	topicID  string
	log      string // see relay.Batch
	draining bool
	// unread is Fetch.Unread for a topic without an id, and ambiguous says that the partition has stopped because of it.
	unread, ambiguous bool
	// deadLettersAtOnce is halved after a failure, because a slow store may never finish many within the timeout.
	deadLettersAtOnce int
	confirmations     uint64 // records that the entities have handled

	gate       crashloop.Gate // keeps a record from crashing one node after another as it is decoded
	firstFetch time.Time

	decoding, storing attempts // of the next undecoded record, and of dead letters
	oldest            int64    // the seq of the oldest record at the last check
	oldestSince       time.Time
	isStalled         bool
	stoppedSeq        int64 // of the rejection that was last logged, plus 1
}

// attempts is the state of work that is retried.
type attempts struct {
	busy     bool // running, or in a backoff
	failures int
	cause    error
}

func (p *partition) PreStart(ctx *actor.Context) error {
	p.window, p.oldest = newWindow(p.parallelism, p.deadLetter == nil), -1
	p.deadLettersAtOnce = maxDeadLetters
	p.random = p.sys.Rand("feed/" + ctx.Name())
	self := ctx.Self()
	p.gate = crashloop.Of(p.sys).NewGate(p.describeUndecoded, func() { p.post(self, decodeMore{}) })
	ctx.Every(checkEvery, check{})
	return nil
}

// PostStop ends the waits for the partition. An assignment that outlives its actor is stopped.
func (p *partition) PostStop(*actor.Context) {
	if !p.draining {
		p.setCondition(fmt.Errorf("partition %v: its actor has ended; restart the node", p.id), nil, -1)
	}
	p.gate.Reset()
	p.drained.Open()
}

// Receive changes the window, and carries out what follows.
func (p *partition) Receive(ctx *actor.Context) {
	for _, msg := range p.takeInbox() {
		switch m := msg.(type) {
		case Fetch:
			p.add(ctx, m)
		case answered:
			p.answered(ctx, m.lane, m.result)
		case drain:
			p.draining = true
		}
	}
	switch m := ctx.Message().(type) {
	case retryLane:
		if p.window.has(m.lane) {
			p.window.proceed(m.lane)
		}
	case retryDecode:
		p.decoding.busy = false
	case retryDeadLetters:
		p.storing.busy = false
	case resume:
		p.resume(ctx, m)
	case check:
		p.window.shrink()
		p.reportCondition(ctx)
	}
	p.work(ctx)
}

func (p *partition) work(ctx *actor.Context) {
	w := p.window
	backlog := p.decodeSlice(ctx)
	if backlog {
		p.post(ctx.Self(), decodeMore{})
	}
	for l, items := w.next(); l != nil; l, items = w.next() {
		p.send(ctx.Self(), l, items)
	}
	if t := w.trim(); t.records > 0 {
		p.advance(t, p.topicID)
		if p.isStalled {
			p.reportCondition(ctx)
		}
	}
	if r, stopped := w.stoppedAt(); stopped && p.stoppedSeq != r.seq+1 {
		p.stoppedSeq = r.seq + 1
		p.logRecord(ctx.Log().Error(), r.Rejection).Msg("partition stopped at a rejected record: deploy a fix, set Config.DeadLetter, or use troupe feed skip")
		p.reportCondition(ctx)
	}
	if !w.stops && len(w.rejected) > 0 && !p.storing.busy {
		p.storeDeadLetters(ctx)
	}
	if p.draining && !backlog && w.inFlight == 0 && (w.stops || len(w.rejected) == 0 || p.storing.failures > 0) {
		ctx.Stop(ctx.Self()) // what remains has failed, or waits behind a failure
	}
}

func (p *partition) add(ctx *actor.Context, f Fetch) {
	if p.topicID != "" && f.TopicID != "" && f.TopicID != p.topicID { // during an upgrade, only some brokers have ids
		ctx.Log().Warn().Str("feed", p.name).Stringer("partition", p.id).Msg("the topic was deleted and created again; unconfirmed records of the old topic are dropped")
		old := p.window.abandon()
		p.forget(f.Records[0].Offset)
		p.free(old.records, old.bytes)
		p.window, p.log, p.stoppedSeq, p.oldest = newWindow(p.parallelism, p.window.stops), "", 0, -1
		p.reportCondition(ctx)
	}
	if p.log == "" {
		p.gate.Reset()
		p.firstFetch = ctx.Now()
		p.log, p.unread = logID(p.name, p.id, f.TopicID), f.Unread && f.TopicID == ""
	}
	p.topicID = cmp.Or(f.TopicID, p.topicID)
	p.window.add(f.Records)
}

// logID returns the name under which entities store their position in a partition. It must never change.
func logID(feed string, p Partition, topicID string) string {
	b := wire.AppendString(wire.AppendString(wire.AppendString(nil, feed), p.Topic), topicID)
	sum := sha256.Sum256(wire.AppendVarint(b, int64(p.Number)))
	return string(sum[:16])
}

// decodeSlice routes records until all are decoded, a record has to be tried again, or the time of the turn is
// used up. It reports the last case.
func (p *partition) decodeSlice(ctx *actor.Context) (backlog bool) {
	for until := p.sys.Clock().Now().Add(decodeSlice); !p.decoding.busy && p.window.undecoded() != nil && p.gate.Pass(); {
		if !p.sys.Clock().Now().Before(until) {
			return true
		}
		var temporary error
		panicked, returned := callback.Isolate(func() { temporary = p.decodeSome(until) })
		if !returned || temporary != nil || p.window.undecoded() == nil {
			p.gate.Reset() // the rest of the announced records isn't being decoded
		}
		switch {
		case panicked != nil:
			p.window.rejectUndecoded(fmt.Errorf("can't be decoded: panic: %v", panicked))
		case !returned:
			p.window.rejectUndecoded(errors.New("can't be decoded: the function has called runtime.Goexit"))
		case temporary != nil:
			p.retry(ctx, &p.decoding, fmt.Errorf("can't be decoded: %w", temporary), retryDecode{})
		}
	}
	return false
}

// describeUndecoded returns the records that wait to be decoded, and whether a former owner of the
// partition may have tried them.
func (p *partition) describeUndecoded() (_ crashloop.Batch, repeated bool) {
	const maxRecords = 4096 // a crash blames all of them
	var offsets []int64
	for w, seq := p.window, p.window.decoded; seq < w.end && len(offsets) < maxRecords; seq++ {
		if e := w.at(seq); !e.done {
			offsets = append(offsets, e.at.Offset)
		}
	}
	return crashloop.Batch{
		Source: fmt.Sprintf("decoder of log %x", p.log), Title: fmt.Sprintf("the decoder of feed %s, partition %v", p.name, p.id), Len: len(offsets),
		Position: func(i int) crashloop.Position { return crashloop.Position{Minor: uint64(offsets[i])} },
		Name:     func(i int) string { return fmt.Sprint("offset ", offsets[i]) },
	}, p.sys.Clock().Now().Sub(p.firstFetch) < crashloop.ReplayFor
}

// decodeSome returns a temporary error of the user's functions. If they panic, the record stays undecoded.
func (p *partition) decodeSome(until time.Time) error {
	w := p.window
	for r := w.undecoded(); r != nil && p.gate.Pass(); r = w.undecoded() {
		msg, id, err := p.to.decode(r)
		var l *lane
		switch {
		case err == nil:
			l, err = p.laneOf(r, id)
		case errors.Is(err, ErrSkip):
		case clusterclass.Of(err).Blameless():
			return err
		default:
			err = fmt.Errorf("can't be decoded: %w", err)
		}
		p.decoding = attempts{}
		p.gate.Done()
		switch {
		case l != nil:
			w.route(l, msg)
		case errors.Is(err, ErrSkip):
			w.ignore()
			p.counters.skipped.Add(1)
		default:
			w.rejectUndecoded(err)
		}
		if !p.sys.Clock().Now().Before(until) {
			break
		}
	}
	return nil
}

func (p *partition) laneOf(r *Record, id string) (*lane, error) {
	if p.to.byKey {
		if l := p.window.lanes[string(r.Key)]; l != nil { // without a copy of the key
			return l, nil
		}
		id = string(r.Key)
	} else if l := p.window.lanes[id]; l != nil {
		return l, nil
	}
	if err := p.to.check(id); err != nil {
		return nil, err
	}
	return p.window.open(id), nil
}

func (p *partition) retry(ctx *actor.Context, a *attempts, cause error, msg any) {
	ctx.After(p.backoff.Delay(a.failures, p.random), msg)
	*a = attempts{busy: true, failures: a.failures + 1, cause: cause}
	p.counters.retries.Add(1)
}

func (p *partition) send(self actor.PID, l *lane, items []relay.Item) {
	relay.Send(p.sys, p.to.ref(l.id), relay.Batch{Log: p.log, Items: items}, p.timeout, func(r relay.Result) { p.post(self, answered{l, r}) })
}

func (p *partition) answered(ctx *actor.Context, l *lane, r relay.Result) {
	w := p.window
	if !w.has(l) {
		return
	}
	if p.unread && r.Duplicates > 0 && !l.resent {
		p.stopAtAmbiguity(ctx, l)
		return
	}
	sent := l.sent
	l.resent = l.resent || r.Err != nil
	w.confirm(l, r.Confirmed)
	p.counters.confirmed.Add(uint64(r.Confirmed - r.Duplicates))
	p.counters.duplicates.Add(uint64(r.Duplicates))
	p.confirmations += uint64(r.Confirmed - r.Duplicates)
	if !r.Refused && isCrash(r.Err) && p.blamesRecord(l, r.Err) {
		l.panics++
	}
	l.confirmations = p.confirmations
	switch unsendable := !r.Refused && isUnsendable(r.Err); {
	case r.Err == nil || r.Confirmed == sent || errors.Is(r.Err, relay.ErrMoved):
		w.proceed(l)
	case errors.Is(r.Err, persistence.ErrInvalid) && persistence.CheckID(l.id) != nil: // the entity can never start
		w.rejectFirst(l, fmt.Errorf("%w %.40q: a persistent entity needs UTF-8 without zero bytes; Config.EntityID can derive another id", sharding.ErrInvalidID, l.id))
	case r.Refused && !clusterclass.Of(r.Err).Blameless():
		w.rejectFirst(l, fmt.Errorf("refused by entity %q: %w", l.id, r.Err))
	case l.panics == p.panicsMax:
		w.rejectFirst(l, fmt.Errorf("entity %q has failed on it %d times: %w", l.id, l.panics, r.Err))
	case unsendable && sent > 1:
		l.singly = sent
		w.proceed(l)
	case unsendable:
		w.rejectFirst(l, fmt.Errorf("can't be sent to entity %q: %w", l.id, r.Err))
	default:
		if l.failures > 0 && errors.Is(r.Err, actor.ErrTimeout) { // a batch without an answer hides which record is unconfirmed
			l.singly = max(l.singly, sent)
		}
		ctx.After(p.backoff.Delay(l.failures, p.random), retryLane{l})
		l.failures, l.cause = l.failures+1, r.Err
		p.counters.retries.Add(1)
	}
}

// isCrash reports whether an entity has failed, perhaps because of its record. A persistent entity reports a panic in
// Evolve, and events that its store refuses, before it fails.
func isCrash(err error) bool {
	_, panicked := errors.AsType[*actor.PanicError](err)
	return (panicked || errors.Is(err, relay.ErrPanicked) || errors.Is(err, persistence.ErrInvalid)) && !clusterclass.Of(err).Blameless()
}

// blamesRecord reports whether the crash of an entity counts towards Config.PanicsMax. With the default limit, an
// entity's own error needs evidence that it is no outage: another entity has confirmed a record since the last failure.
func (p *partition) blamesRecord(l *lane, crash error) bool {
	if p.panicsMaxSet || !errors.Is(crash, relay.ErrNoPanic) || errors.Is(crash, ErrPermanent) {
		return true
	}
	return l.failures > 0 && l.confirmations != p.confirmations
}

// isUnsendable reports whether a batch was dropped for its content. A type that isn't registered is the
// program's fault, and another release may decode what a node can't.
func isUnsendable(err error) bool {
	dropped, ok := err.(*actor.DeadLetterError) // not a dead letter that has made the entity fail
	if !ok || dropped.Answer {
		return false
	}
	return dropped.Reason == actor.DropTooLarge || dropped.Reason == actor.DropEncode && !errors.Is(err, codec.ErrUnregistered)
}

func (p *partition) storeDeadLetters(ctx *actor.Context) {
	w := p.window
	rejected := make([]Rejection, min(len(w.rejected), p.deadLettersAtOnce))
	for i := range rejected {
		rejected[i] = w.rejected[i].Rejection
	}
	first, n := rejected[0], len(rejected)
	p.storing.busy = true
	actor.Go(ctx, func(c context.Context) (struct{}, error) {
		limited, cancel := p.limit(c, p.timeout)
		defer cancel()
		return struct{}{}, p.deadLetter(limited, rejected)
	}, func(_ struct{}, err error) {
		switch {
		case w != p.window:
			p.storing = attempts{}
		case err != nil:
			p.deadLettersAtOnce = max(1, n/2)
			if p.storing.failures == 0 {
				p.logRecord(ctx.Log().Warn(), first).AnErr("store", err).Msg("a rejected record can't be stored as a dead letter; retrying")
			}
			p.retry(ctx, &p.storing, fmt.Errorf("dead letters can't be stored: %w", err), retryDeadLetters{})
		default:
			p.storing, p.deadLettersAtOnce = attempts{}, min(p.deadLettersAtOnce+1, maxDeadLetters)
			w.stored(n)
			p.counters.deadLetters.Add(uint64(n))
			p.logRecord(ctx.Log().Warn(), first).Int("records", n).Msg("rejected records stored as dead letters")
		}
		p.work(ctx)
	})
}
