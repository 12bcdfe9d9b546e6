package cassandra

import (
	"context"
	"sync"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

const beatEvery = time.Duration(tickets.BeatEvery) * time.Microsecond

// announcer runs this process's [tickets.Writer]. It is safe for concurrent use.
type announcer struct {
	clock   func() tickets.Time
	execute func(context.Context, tickets.Operation) tickets.Input
	running sync.WaitGroup // of operations

	mu      sync.Mutex
	writer  *tickets.Writer
	lastKey tickets.Key
	callers map[tickets.Key]chan<- tickets.Effect
}

func newAnnouncer(log tickets.Log, clock func() tickets.Time, execute func(context.Context, tickets.Operation) tickets.Input) *announcer {
	return &announcer{clock: clock, execute: execute, writer: tickets.NewWriter(log), callers: map[tickets.Key]chan<- tickets.Effect{}}
}

// now returns a time that is later than all of this process's tickets, and than all times that it has observed.
func (a *announcer) now() tickets.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.writer.Clock.Next(a.clock())
}

// observe makes this process's further tickets later than t.
func (a *announcer) observe(t tickets.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.writer.Clock.Observe(a.clock(), min(t, tickets.TimeMax-tickets.TimeMax/4)) // a damaged time must not exhaust the offsets
}

// announce stores tickets, and returns them with their offsets, which rise in the given order. The
// caller must call finish after its append, because readers wait until then.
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

// flush lets readers see this process's finished appends before its next heartbeat.
func (a *announcer) flush(ctx context.Context) error {
	_, answer := a.call(func(key tickets.Key) tickets.Input { return tickets.Flush{Key: key} })
	select {
	case <-answer:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// call gives the writer a request, and returns where the answer arrives.
func (a *announcer) call(request func(tickets.Key) tickets.Input) (tickets.Key, <-chan tickets.Effect) {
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
			a.running.Go(func() { a.step(a.execute(context.Background(), e)) }) // Close ends the session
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

// beat runs until ctx ends.
func (a *announcer) beat(ctx context.Context) {
	for pause(ctx, beatEvery) {
		a.step(tickets.Tick{})
	}
}

// leave withdraws the log, so that readers needn't wait for it. All appends must have finished.
func (a *announcer) leave() { a.step(tickets.Leave{}) }

// wait waits for the operations that are under way. A log that has left begins no further operation.
func (a *announcer) wait() { a.running.Wait() }
