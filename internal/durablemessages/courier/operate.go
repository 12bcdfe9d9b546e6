package courier

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// maxWaiters limits the requests that await the dispatcher's answer. It applies separately to
	// operators' retries and to senders that want to delete events.
	maxWaiters = 10_000
	// senderWaitsFor is how long the dispatcher keeps an unanswered awaitSender request. The asker,
	// which wants to delete events, has timed out by then.
	senderWaitsFor = 2 * time.Second
)

// requests holds the asks that the dispatcher has received but can't answer yet.
type requests struct {
	senders []waitingSender
	retries map[outbox.Address][]*pendingRetry
	count   int // number of pending retry requests, over all receivers
}

type waitingSender struct {
	awaitSender
	who   actor.PID
	until time.Time
}

// rejection specifies which of one receiver's messages operators have rejected.
type rejection struct {
	reject outbox.Offset // messages up to and including this offset are rejected
	all    bool          // the operator has rejected all messages, which includes damaged ones
}

// pendingRetry is an operator's [retry] request that awaits the outcome of a delivery attempt.
type pendingRetry struct {
	who actor.PID
	rejection
	begun bool // a delivery attempt has begun since the request arrived
}

// operate handles a request to report the courier's status, to list, retry or reject a receiver's
// messages, or to wait until a sender's events may be deleted. It replies with
// persistence.ErrUnavailable if the courier hasn't loaded its progress yet, or if too many requests
// are waiting.
func (d *dispatcher) operate(ctx *actor.Context) {
	if d.core == nil || len(d.requests.senders) >= maxWaiters || d.requests.count >= maxWaiters {
		ctx.Reply(actor.Failure{Err: fmt.Errorf("%w: the courier hasn't read its progress yet, or too many requests wait", persistence.ErrUnavailable)})
		return
	}
	switch m := ctx.Message().(type) {
	case getStatus:
		ctx.Reply(d.report().status(ctx.System()))
	case listMessages:
		d.list(ctx, m.To)
	case retry:
		r := rejection{reject: m.Reject}
		// Never reject messages that the courier has yet to read.
		if reached := d.core.Reached().Reached; m.Reject.After(reached) {
			r = rejection{reject: reached, all: true}
		}
		d.requests.addRetry(m.To, &pendingRetry{who: ctx.Sender(), rejection: r})
		d.step(ctx, core.Retry{To: m.To})
	case awaitSender:
		d.awaitSender(ctx, m)
	}
}

func (d *dispatcher) awaitSender(ctx *actor.Context, m awaitSender) {
	switch {
	case m.Read.After(d.core.Reached().Reached):
		ctx.Reply(actor.Failure{Err: fmt.Errorf("%w: the courier has moved, and reads the messages again", persistence.ErrUnavailable)})
	case d.core.Needs(m.ID, m.Seq):
		d.requests.senders = append(d.requests.senders, waitingSender{m, ctx.Sender(), ctx.Now().Add(senderWaitsFor)})
	default:
		ctx.Reply(done{})
	}
}

// releaseSenders answers the awaitSender requests whose messages are now all decided or parked, and
// drops the requests that have timed out.
func (r *requests) releaseSenders(ctx *actor.Context, c *core.Core) {
	if len(r.senders) == 0 {
		return
	}
	now := ctx.Now()
	r.senders = slices.DeleteFunc(r.senders, func(s waitingSender) bool {
		if c.Needs(s.ID, s.Seq) {
			return now.After(s.until)
		}
		ctx.Tell(s.who, done{})
		return true
	})
}

func (r *requests) addRetry(to outbox.Address, one *pendingRetry) {
	if r.retries == nil {
		r.retries = map[outbox.Address][]*pendingRetry{}
	}
	r.retries[to] = append(r.retries[to], one)
	r.count++
}

// beginAttempt records that a delivery attempt to the given receiver is starting. It returns the
// combined rejections of the operators' pending requests for that receiver.
func (r *requests) beginAttempt(to outbox.Address) (sum rejection) {
	for _, one := range r.retries[to] {
		one.begun, sum = true, rejection{sum.reject.Max(one.reject), sum.all || one.all}
	}
	return sum
}

// endAttempt answers the operators' retry and reject requests whose outcome is settled by s, the
// result of a delivery attempt.
func (r *requests) endAttempt(ctx *actor.Context, s core.Sent) {
	if len(r.retries[s.To]) == 0 {
		return
	}
	if s.Decided > 0 {
		r.answerRetries(ctx, s.To, func(one *pendingRetry) bool { return !one.reject.After(s.Through) }, nil)
	}
	if s.Err != nil { // don't wrap the receiver's error: its class doesn't apply to the operator's request
		r.answerRetries(ctx, s.To, func(one *pendingRetry) bool { return one.begun }, fmt.Errorf("%w: %v", ErrAttempt, s.Err))
	}
}

// answerRetries answers and removes those of the given receiver's pending retry requests for which
// selected returns true. The answer is err, or success if err is nil.
func (r *requests) answerRetries(ctx *actor.Context, to outbox.Address, selected func(*pendingRetry) bool, err error) {
	if len(r.retries[to]) == 0 {
		return
	}
	var answer any = done{}
	if err != nil {
		answer = actor.Failure{Err: err}
	}
	r.retries[to] = slices.DeleteFunc(r.retries[to], func(one *pendingRetry) bool {
		if !selected(one) {
			return false
		}
		ctx.Tell(one.who, answer)
		r.count--
		return true
	})
	if len(r.retries[to]) == 0 {
		delete(r.retries, to)
	}
}

// dismiss sends failure to everyone who waits for the stopping courier: senders that want to delete
// events, and operators who have asked to retry or reject messages.
func (r *requests) dismiss(ctx *actor.Context, failure actor.Failure) {
	for _, s := range r.senders {
		ctx.Tell(s.who, failure)
	}
	for _, to := range slices.SortedFunc(maps.Keys(r.retries), compareAddresses) {
		r.answerRetries(ctx, to, func(*pendingRetry) bool { return true }, failure.Err)
	}
}

// list replies with summaries of the first [ListMax] messages that wait for the receiver to. If to
// is core.DeadLetters(), it lists the dead letters.
func (d *dispatcher) list(ctx *actor.Context, to outbox.Address) {
	waiting, stored := d.core.Waiting(to, ListMax)
	queue, who := d.store.queue(outbox.ParkedID(d.store.cfg.Senders, to)), ctx.Sender()
	if to == core.DeadLetters() {
		queue, stored = d.store.queue(outbox.RefusedID(d.store.cfg.Senders)), true
	}
	actor.Go(ctx, timed(d.store, func(c context.Context) (list []Summary, err error) {
		if stored {
			list, err = queue.summaries(c)
		}
		for _, m := range waiting {
			// Skip a message that was stored meanwhile, and so is already listed.
			if len(list) == 0 || m.Offset.After(outbox.Offset(list[len(list)-1].Offset)) {
				list = append(list, summaryOf(m))
			}
		}
		return list[:min(len(list), ListMax)], err
	}), func(list []Summary, err error) {
		if err != nil {
			ctx.Tell(who, actor.Failure{Err: err})
			return
		}
		ctx.Tell(who, summaries{list})
	})
}
