package saga

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// request is a call to an entity. Each request may be repeated.
type request struct {
	actor.Returns[answer]
	Op operation `msgpack:"op"`
	// Text is the name of a signal, or the reason for a cancellation.
	Text string `msgpack:"text,omitempty"`
	// JSON is the first state, or the value of a signal.
	JSON []byte `msgpack:"json,omitempty"`
	// Parked identifies the parking that a retry or a skip ends; see [progress].parkedVersion.
	Parked int `msgpack:"parked,omitempty"`
	// Token identifies a call of Send, or all calls with one key, so that a loop doesn't mistake a
	// repeated request for another signal.
	Token string `msgpack:"token,omitempty"`
	// Distinct is set if the signal must not pass for a repetition after the end of a loop, unless its
	// Token is known: the call has a key, or it has been waiting for a full inbox.
	Distinct bool `msgpack:"distinct,omitempty"`
	// FromProgram is true. Programs can cause any number of requests, so these must respect the node's limits. The value of a
	// field of type any is what distinguishes such work from Troupe's own messages; see overload.IsOwn.
	FromProgram any `msgpack:"program,omitempty"`
}

type operation string

const (
	opBegin  operation = "begin"
	opRun    operation = "run" // begin and wait
	opWait   operation = "wait"
	opSignal operation = "signal"
	opCancel operation = "cancel"
	opRetry  operation = "retry"
	opSkip   operation = "skip"
	opDelete operation = "delete"
)

// answer is the answer to a request. To a wait, the zero answer means "ask again".
type answer struct {
	Status  Status   `msgpack:"status,omitempty"`
	JSON    []byte   `msgpack:"json,omitempty"`
	Failure *failure `msgpack:"failure,omitempty"`
	// Refusal is why the request had no effect, and why a repetition would have none.
	Refusal *failure `msgpack:"refusal,omitempty"`
}

// waiter is a caller of [Sagas.Wait].
type waiter struct {
	asker actor.PID
	until time.Time
}

const (
	// waitFor is how long an entity keeps a waiter, who then asks again. So a waiter notices a crash, and the
	// entity forgets waiters that have given up.
	waitFor = 2 * time.Second
	// maxWaiters is how many waiters an entity keeps. Further ones poll.
	maxWaiters = 1024
)

// handle carries out a request, answers it and advances.
func (e *entity) handle(ctx *actor.Context, r request) {
	asker := ctx.Sender()
	reply := func() {
		if (r.Op == opRun || r.Op == opWait) && len(e.waiters) < maxWaiters {
			e.waiters = append(e.waiters, waiter{asker, ctx.Now().Add(waitFor)})
			return
		}
		ctx.Tell(asker, answer{})
	}
	if r.Op == opCancel && e.interrupt(cancellation(r)) {
		if len(e.attempt.cancellers) < maxWaiters { // the others ask again after their timeout
			e.attempt.cancellers = append(e.attempt.cancellers, asker)
		}
		return
	}
	events, err := e.decide(ctx.Now(), r)
	switch {
	case err != nil:
		ctx.Tell(asker, answer{Refusal: e.failureOf(err)})
	case events != nil:
		e.persist(ctx, events, reply)
		return
	case r.Op == opDelete && !e.deleted:
		e.erase(ctx, reply)
		return
	default:
		reply()
	}
	e.advance(ctx)
}

// decide returns the events of a request: none if it is a repetition.
func (e *entity) decide(now time.Time, r request) ([]event, error) {
	switch {
	case e.deleted && r.Op == opDelete:
		return nil, nil
	case e.deleted:
		return nil, errDeleted
	case !e.exists() && (r.Op == opBegin || r.Op == opRun):
		first := event{Kind: eventStarted, Plan: e.release.plan, Route: e.release.route, Omittable: e.release.omittable, JSON: r.JSON}
		if e.timeLimit > 0 {
			first.Until = optional(now.Add(e.timeLimit))
		}
		return []event{first}, nil
	case !e.exists():
		return nil, ErrNotFound
	}
	switch r.Op {
	case opBegin, opRun, opWait:
		return nil, nil
	case opSignal:
		return e.decideSignal(r)
	case opCancel:
		if e.abortable() {
			return e.abort(cancellation(r)), nil
		}
		return nil, e.refuseUnless(e.cause != nil)
	case opRetry, opSkip:
		if e.parking == "" || e.parkedVersion != r.Parked {
			return nil, nil // the caller has seen the parking, so it has ended since
		}
		if r.Op == opSkip && e.undecided() {
			return nil, errBetweenSteps
		}
		if r.Op == opSkip {
			return []event{{Kind: eventSkipped, Step: e.step().Name}}, nil
		}
		return []event{{Kind: eventResumed, Step: e.step().Name}}, nil
	case opDelete:
		return nil, e.refuseUnless(e.status().finished())
	}
	return nil, fmt.Errorf("%w: the saga's node doesn't know the operation %q; finish the rolling update", persistence.ErrInvalid, r.Op)
}

func cancellation(r request) error { return fmt.Errorf("%w: %s", ErrCancelled, r.Text) }

var errDeleted = fmt.Errorf("%w: it was deleted, and its id can't be used again", ErrNotFound)

var errBetweenSteps = fmt.Errorf("%w: the saga is parked between two steps, so there is no step to skip; %s", ErrStatus, fixAndRetry)

func (e *entity) decideSignal(r request) ([]event, error) {
	if e.path != nil {
		return e.receive(letter{r.Text, r.JSON}, r.Token, r.Distinct)
	}
	if _, repeated := e.signals[r.Text]; repeated {
		return nil, nil
	}
	at := slices.Index(e.plan, planned{Name: r.Text, Kind: kindSignal})
	if at < 0 {
		return nil, errNoSuchWait
	}
	if err := e.refuseUnless(e.abortable() && at >= e.at); err != nil {
		return nil, err
	}
	return []event{{Kind: eventSignalled, Step: r.Text, JSON: unpadded(r.JSON)}}, nil
}

func (p progress) refuseUnless(possible bool) error {
	if possible {
		return nil
	}
	if p.closing() && !p.settled() {
		return fmt.Errorf("%w: the saga is %s, and only its final action remains", ErrStatus, p.status())
	}
	return fmt.Errorf("%w: the saga is %s", ErrStatus, p.status())
}

// answerWaiters gives the waiters the result, or lets those ask again whose time is over.
func (e *entity) answerWaiters(ctx *actor.Context, now time.Time) {
	var result answer
	if e.settled() {
		result = e.result()
	}
	for len(e.waiters) > 0 && (result.Status != "" || due(e.waiters[0].until, now)) {
		ctx.Tell(e.waiters[0].asker, result)
		e.waiters, e.passivation.used = e.waiters[1:], now
	}
}

// result returns the answer to a wait for a saga that is settled.
func (p progress) result() answer {
	if p.parking != "" {
		return answer{Status: Parked, JSON: p.state, Failure: p.failure}
	}
	return answer{Status: p.status(), JSON: p.state, Failure: p.cause}
}
