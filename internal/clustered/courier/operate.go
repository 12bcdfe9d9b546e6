package courier

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/courier/internal/core"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// maxWaiters limits the requests of one kind that wait for the dispatcher.
	maxWaiters = 10_000
	// senderWaitsFor is longer than a deletion waits for one answer.
	senderWaitsFor = 2 * time.Second
)

// requests are the asks that the dispatcher answers later.
type requests struct {
	senders []waitingSender
	retries map[outbox.Address][]*retrying
	count   int // of retries
}

type waitingSender struct {
	awaitSender
	who   actor.PID
	until time.Time
}

// rejection describes the messages of a lane that operators reject.
type rejection struct {
	reject outbox.Offset // the messages up to this offset
	all    bool          // the operator has rejected all messages, which includes damaged ones
}

// retrying is an operator's [retry].
type retrying struct {
	who actor.PID
	rejection
	begun bool // the attempt in flight has begun after the request
}

// operate handles the requests of other components and of operators.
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
		if reached := d.core.Reached().Reached; m.Reject.After(reached) { // later messages are unknown to the operator
			r = rejection{reject: reached, all: true}
		}
		d.requests.addRetry(m.To, &retrying{who: ctx.Sender(), rejection: r})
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

// releaseSenders answers the senders whose messages have left the window, and forgets the senders that have given up.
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

func (r *requests) addRetry(to outbox.Address, one *retrying) {
	if r.retries == nil {
		r.retries = map[outbox.Address][]*retrying{}
	}
	r.retries[to] = append(r.retries[to], one)
	r.count++
}

// beginAttempt returns what the waiting operators reject in a lane.
func (r *requests) beginAttempt(to outbox.Address) (sum rejection) {
	for _, one := range r.retries[to] {
		one.begun, sum = true, rejection{sum.reject.Max(one.reject), sum.all || one.all}
	}
	return sum
}

// endAttempt answers the operators whose request has succeeded or failed.
func (r *requests) endAttempt(ctx *actor.Context, s core.Sent) {
	if len(r.retries[s.To]) == 0 {
		return
	}
	if s.Decided > 0 {
		r.answerRetries(ctx, s.To, func(one *retrying) bool { return !one.reject.After(s.Through) }, nil)
	}
	if s.Err != nil { // only the text, because the class of the receiver's error says nothing about the operator's request
		r.answerRetries(ctx, s.To, func(one *retrying) bool { return one.begun }, fmt.Errorf("%w: %v", ErrAttempt, s.Err))
	}
}

// answerRetries answers and removes the selected requests for a lane.
func (r *requests) answerRetries(ctx *actor.Context, to outbox.Address, selected func(*retrying) bool, err error) {
	if len(r.retries[to]) == 0 {
		return
	}
	var answer any = done{}
	if err != nil {
		answer = actor.Failure{Err: err}
	}
	r.retries[to] = slices.DeleteFunc(r.retries[to], func(one *retrying) bool {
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

// dismiss answers all requests with a failure.
func (r *requests) dismiss(ctx *actor.Context, failure actor.Failure) {
	for _, s := range r.senders {
		ctx.Tell(s.who, failure)
	}
	for _, to := range slices.SortedFunc(maps.Keys(r.retries), compareAddresses) {
		r.answerRetries(ctx, to, func(*retrying) bool { return true }, failure.Err)
	}
}

// list answers with the first messages of a lane, or with the stored dead letters.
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
			if len(list) == 0 || m.Offset.After(outbox.Offset(list[len(list)-1].Offset)) { // else it was stored meanwhile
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
