package cassandra

import (
	"context"
	"sync"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

const beatEvery = time.Duration(tickets.BeatEvery) * time.Microsecond

// announcer stores the tickets that announce this process's appends to readers. It drives a
// [tickets.Writer] and executes its database operations. It is safe for concurrent use.
type announcer struct {
	clock   func() tickets.Time
	execute func(context.Context, tickets.Operation) tickets.Input
	running sync.WaitGroup // database operations in progress

	mu      sync.Mutex
	writer  *tickets.Writer
	lastKey tickets.Key
	callers map[tickets.Key]chan<- tickets.Effect
}

func newAnnouncer(log tickets.Log, clock func() tickets.Time, execute func(context.Context, tickets.Operation) tickets.Input) *announcer {
	return &announcer{clock: clock, execute: execute, writer: tickets.NewWriter(log), callers: map[tickets.Key]chan<- tickets.Effect{}}
}

// now returns a journal timestamp later than any that this process has used or observed.
func (a *announcer) now() tickets.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.writer.Clock.Next(a.clock())
}

// observe advances the journal clock, so that this process's future appends are ordered after t.
func (a *announcer) observe(t tickets.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// Cap t, so that a corrupt time can't exhaust the offsets.
	a.writer.Clock.Observe(a.clock(), min(t, tickets.TimeMax-tickets.TimeMax/4))
}

// announce stores wanted, the index entries (tickets) that tell readers about upcoming appends. It
// returns them with offsets that increase in the given order. The caller must call finish after its
// append, because readers can't advance beyond those offsets until then.
func (a *announcer) announce(ctx context.Context, wanted []tickets.Ticket) (granted []tickets.Ticket, finish func(), err error) {
	keys, answers := make([]tickets.Key, len(wanted)), make([]<-chan tickets.Effect, len(wanted))
	for i, t := range wanted {
		keys[i], answers[i] = a.call(func(key tickets.Key) tickets.Input { return tickets.Request{Key: key, Ticket: t} })
	}
	finish = func() {
		for _, key := range keys {
			a.step(tickets.Finish{Key: key})
		}
	}
	for i, t := range wanted {
		if t.At, err = awaitGrant(ctx, answers[i]); err != nil {
			finish()
			return nil, nil, err
		}
		granted = append(granted, t)
	}
	return granted, finish, nil
}

func awaitGrant(ctx context.Context, answer <-chan tickets.Effect) (persistence.Offset, error) {
	select {
	case e := <-answer:
		if refusal, ok := e.(tickets.Refuse); ok {
			return persistence.Offset{}, refusal.Err
		}
		return e.(tickets.Grant).At, nil
	case <-ctx.Done():
		return persistence.Offset{}, ctx.Err()
	}
}

// flush makes this process's finished appends visible to readers now, instead of at the next
// periodic heartbeat.
func (a *announcer) flush(ctx context.Context) error {
	_, answer := a.call(func(key tickets.Key) tickets.Input { return tickets.Flush{Key: key} })
	select {
	case <-answer:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// call passes a request to the [tickets.Writer], the state machine that announces appends to
// readers. It builds the request with a new key that identifies the call, and returns that key and
// the channel that will receive the answer.
func (a *announcer) call(request func(tickets.Key) tickets.Input) (tickets.Key, <-chan tickets.Effect) {
	// The channel is buffered because the answer is sent under mu, and the caller may have stopped
	// waiting.
	answer := make(chan tickets.Effect, 1)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lastKey++
	a.callers[a.lastKey] = answer
	a.stepLocked(request(a.lastKey))
	return a.lastKey, answer
}

func (a *announcer) step(in tickets.Input) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if finish, ok := in.(tickets.Finish); ok {
		delete(a.callers, finish.Key)
	}
	a.stepLocked(in)
}

func (a *announcer) stepLocked(in tickets.Input) {
	for _, e := range a.writer.Step(a.clock(), in) {
		switch e := e.(type) {
		case tickets.Operation:
			// The operation needs no cancellable context: Store.Close interrupts it by closing the
			// session.
			a.running.Go(func() { a.step(a.execute(context.Background(), e)) })
		case tickets.Grant:
			a.answer(e.Key, e)
		case tickets.Refuse:
			a.answer(e.Key, e)
		case tickets.Flushed:
			a.answer(e.Key, e)
		}
	}
}

func (a *announcer) answer(key tickets.Key, e tickets.Effect) {
	if caller, waits := a.callers[key]; waits {
		caller <- e
		delete(a.callers, key)
	}
}

// beat periodically triggers the heartbeats that show the journal's readers that this process is
// still writing. It returns when ctx is done.
func (a *announcer) beat(ctx context.Context) {
	for pause(ctx, beatEvery) {
		a.step(tickets.Tick{})
	}
}

// leave deregisters this process as a writer, so that readers needn't wait for it. All appends must
// have finished.
func (a *announcer) leave() { a.step(tickets.Leave{}) }

// wait blocks until the database operations in progress have finished. Call it after leave, when no
// new ones start.
func (a *announcer) wait() { a.running.Wait() }
