package saga

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// request is the message that carries an API call to a saga's entity. Callers retry, so every
// request must be idempotent.
type request struct {
	actor.Returns[answer]
	Op operation `msgpack:"op"`
	// Text is the name of a signal, or the reason for a cancellation.
	Text string `msgpack:"text,omitempty"`
	// JSON is the saga's initial state, or the value of a signal, depending on Op.
	JSON []byte `msgpack:"json,omitempty"`
	// Parked is the number of the event that parked the saga, as the caller of Retry, Skip or
	// Compensate saw it. If the saga has been resumed since, the request has no effect.
	Parked int `msgpack:"parked,omitempty"`
	// Token is the deduplication token of a signal. It identifies one call of Send, or all calls of
	// SendWithKey with the same key, so that a loop doesn't count a retried request as a new
	// signal.
	Token string `msgpack:"token,omitempty"`
	// Distinct is set if an unknown Token proves that the signal is new, because the call has a key
	// or was already refused by a full queue. If such a signal arrives after its loop has ended, it
	// is refused instead of being ignored as a possible duplicate.
	Distinct bool `msgpack:"distinct,omitempty"`
	// FromProgram is always true. It makes the request count towards the node's limits, because an
	// application can send any number of requests. Troupe's own messages are exempt from those
	// limits unless they carry a value in a field of type any; see overload.IsOwn.
	FromProgram any `msgpack:"program,omitempty"`
}

type operation string

const (
	opBegin  operation = "begin"
	opRun    operation = "run" // begin the saga and wait for its result
	opWait   operation = "wait"
	opSignal operation = "signal"
	opCancel operation = "cancel"
	opRetry  operation = "retry"
	opSkip   operation = "skip"
	opDelete operation = "delete"

	opCompensate operation = "compensate"
)

// answer is a saga's reply to a [request]. If the request waits for the saga's result, the zero
// answer means that there is none yet, and the caller should ask again.
type answer struct {
	Status  Status   `msgpack:"status,omitempty"`
	JSON    []byte   `msgpack:"json,omitempty"`
	Failure *failure `msgpack:"failure,omitempty"`
	// Refusal is the error with which the saga has rejected the request, or nil. A rejected request
	// had no effect, except that a cancellation may have parked the saga.
	Refusal *failure `msgpack:"refusal,omitempty"`
}

// waiter is a caller of [Sagas.Wait].
type waiter struct {
	asker actor.PID
	until time.Time
}

const (
	// waitFor is how long a saga holds a Wait request before it tells the caller to ask again. This
	// long polling lets the caller notice a crash, and lets the saga forget callers that have given
	// up.
	waitFor = 2 * time.Second
	// maxWaiters limits the waiting callers that one saga holds. Further callers have to poll.
	maxWaiters = 1024
)

// handle performs the request r, and replies once any resulting events are stored. It then
// continues with [entity.advance].
func (e *entity) handle(ctx *actor.Context, r request) {
	asker := ctx.Sender()
	reply := func() {
		switch {
		case (r.Op == opRun || r.Op == opWait) && len(e.waiters) < maxWaiters:
			e.waiters = append(e.waiters, waiter{asker, ctx.Now().Add(waitFor)})
		case r.Op == opCancel:
			ctx.Tell(asker, e.answerToCancel())
		default:
			ctx.Tell(asker, answer{})
		}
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

// decide returns the events to store for r, or the error with which to refuse r. It returns neither
// if there is nothing to store, as for a duplicate request.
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
		if e.abortable() && !e.parkedInDoubt() {
			return e.giveUp(cancellation(r), e.doubt), nil
		}
		return nil, nil
	case opCompensate:
		return e.decideCompensate(r)
	case opRetry, opSkip:
		if e.parking == "" || e.parkedVersion != r.Parked {
			return nil, nil // the saga has been resumed since the caller saw it parked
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

// answerToCancel returns the reply to a cancellation whose events, if there are any, are stored.
func (e *entity) answerToCancel() answer {
	err := e.refuseUnless(e.cause != nil)
	if e.parkedInDoubt() {
		err = fmt.Errorf("%w, because %s", err, lastActionInDoubt)
	}
	if err != nil {
		return answer{Refusal: e.failureOf(err)}
	}
	return answer{}
}

func (e *entity) decideCompensate(r request) ([]event, error) {
	switch {
	case e.parking != "" && e.parkedVersion == r.Parked && e.abortable():
		return e.abort(fmt.Errorf("%w: an operator has compensated the parked saga", ErrCancelled)), nil
	case e.cause == nil: // a later attempt may have taken effect, of which the caller doesn't know
		return nil, fmt.Errorf("%w: the saga has been resumed meanwhile, and is %s; inspect it again", ErrStatus, e.status())
	}
	return nil, nil // the request is a duplicate
}

var errNothingToAbort = fmt.Errorf("%w: the saga is parked at a compensation or at its final action; retry the saga, or skip that step", ErrStatus)

var errDeleted = fmt.Errorf("%w: it was deleted, and its id can't be used again", ErrNotFound)

var errBetweenSteps = fmt.Errorf("%w: the saga is parked between two steps, so there is no step to skip; %s", ErrStatus, fixAndRetry)

func (e *entity) decideSignal(r request) ([]event, error) {
	if e.path != nil {
		return e.receive(sentSignal{r.Text, r.JSON}, r.Token, r.Distinct)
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

// refuseUnless returns nil if possible is true, and otherwise an [ErrStatus] that names the saga's
// status.
func (p progress) refuseUnless(possible bool) error {
	if possible {
		return nil
	}
	if p.closing() && !p.settled() {
		return fmt.Errorf("%w: the saga is %s, and only its final action remains", ErrStatus, p.status())
	}
	return fmt.Errorf("%w: the saga is %s", ErrStatus, p.status())
}

// answerWaiters sends the saga's result to all callers of Wait. If there is no result yet, it tells
// the callers that have waited for waitFor to ask again.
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

// result returns the reply to Wait for a saga that is finished or parked.
func (p progress) result() answer {
	if p.parking != "" {
		return answer{Status: Parked, JSON: p.state, Failure: p.failure}
	}
	return answer{Status: p.status(), JSON: p.state, Failure: cmp.Or(p.cause, p.unstored)}
}
