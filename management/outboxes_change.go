package management

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/sched"
	"github.com/troupe-go/troupe/persistence"
)

// attemptTimeout is how long an operator's request waits for the courier to retry or reject durable
// messages.
const attemptTimeout = 5 * time.Second

func attemptDuration(q url.Values) time.Duration {
	if q.Has("operation") {
		return attemptTimeout
	}
	return 0
}

// queueChange is an operator's request to retry or reject the durable messages queued for one
// receiver.
type queueChange struct {
	rejects bool
	// through is the offset of the last message to reject. If it is zero, only the first queued
	// message is rejected.
	through persistence.Offset
}

// lastOffset is greater than the offset of any message. It is used to reject all queued messages.
var lastOffset = persistence.Offset{Commit: math.MaxInt64}

func queueChangeOf(r *http.Request) (queueChange, error) {
	switch operation := strings.ToLower(r.FormValue("operation")); {
	case operation == "retry":
		return queueChange{}, nil
	case operation != "reject":
		return queueChange{}, errors.New("operation not supported: choose Retry or Reject")
	}
	text := r.FormValue("through") // no default: with "first", a repeated request rejects a further message
	switch text {
	case "first":
		return queueChange{rejects: true}, nil
	case "all":
		return queueChange{true, lastOffset}, nil
	}
	through, err := persistence.ParseOffset(text)
	if err != nil || through.IsZero() {
		return queueChange{}, fmt.Errorf("through is %.40q: want the offset of the last message to reject, such as 12.3, or first, or all", text)
	}
	return queueChange{true, through}, nil
}

// change retries or rejects the durable messages queued for a receiver. It forwards the request to
// the node that runs the courier, so that node's Config.Writes must also allow the change.
func (h outboxesHandler) change(w http.ResponseWriter, r *http.Request) {
	change, err := queueChangeOf(r)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	to, all, ok := h.queuesOfReceiver(w, r)
	if !ok {
		return
	}
	q, status, err := chooseQueue(all, to)
	if err != nil {
		writeError(w, r, status, err.Error())
		return
	}
	if r.FormValue("node") == "" {
		r.Form.Set("node", q.Node)
		r.Form.Set("senders", q.Senders)
		h.peers.forward(w, r, q.Node, pathOfReceiver(to))
		return
	}
	ctx, cancel := sched.WithTimeout(r.Context(), h.cl.System(), attemptTimeout)
	defer cancel()
	switch done, err := h.carryOut(ctx, change, q, to); {
	case err == nil:
		writeJSON(w, http.StatusOK, adminapi.Message{Message: done})
	// Strip the error's prefix, which only names the courier's actor.
	case errors.Is(err, courier.ErrAttempt):
		text := err.Error()
		writeError(w, r, http.StatusConflict, text[max(strings.Index(text, courier.ErrAttempt.Error()), 0):])
	case ctx.Err() != nil || errors.Is(err, actor.ErrTimeout):
		writeError(w, r, http.StatusGatewayTimeout, "the courier hasn't finished, and continues; see troupe outbox show before you repeat the request: "+err.Error())
	default:
		writeError(w, r, http.StatusConflict, err.Error())
	}
}

// chooseQueue selects the queue of the receiver to that a retry or rejection applies to: the only
// non-empty queue or, if there are several, the only stuck one. If there is no unique choice, it
// returns an HTTP status code and an error.
func chooseQueue(all adminapi.MessageQueues, to outbox.Address) (q adminapi.MessageQueue, status int, err error) {
	waiting := slices.DeleteFunc(slices.Clone(all.Queues), func(q adminapi.MessageQueue) bool { return len(q.Messages) == 0 })
	if stuck := slices.DeleteFunc(slices.Clone(waiting), func(q adminapi.MessageQueue) bool { return q.Stuck == nil }); len(stuck) > 0 {
		waiting = stuck
	}
	troubled := slices.IndexFunc(all.Queues, func(q adminapi.MessageQueue) bool { return q.Trouble != "" })
	switch {
	case len(waiting) == 1:
		return waiting[0], 0, nil
	case len(waiting) > 1:
		return q, http.StatusConflict, fmt.Errorf("messages of several types wait for %v, such as %s and %s: choose one with senders= or -senders",
			to, waiting[0].Senders, waiting[1].Senders)
	case len(all.Unasked) > 0:
		err = fmt.Errorf("no message for %v was found, but not all nodes have answered: %s", to, all.Unasked[0].Error)
	case troubled >= 0:
		err = fmt.Errorf("no message for %v was found, but the outbox of %s has trouble: %s", to, all.Queues[troubled].Senders, all.Queues[troubled].Trouble)
	case len(all.Queues) == 0:
		err = errors.New("there is no outbox: the program doesn't call troupe.Outbox")
	default:
		err = fmt.Errorf("no message waits for %v", to)
	}
	return q, http.StatusNotFound, err
}

// carryOut retries or rejects the durable messages in q, as change specifies. q is the queue for
// the receiver to; it must not be empty, and its courier must run on this node. carryOut returns a
// description of the result for the operator.
func (h outboxesHandler) carryOut(ctx context.Context, change queueChange, q adminapi.MessageQueue, to outbox.Address) (string, error) {
	outboxes := courier.Outboxes(h.cl.System())
	at := slices.IndexFunc(outboxes, func(o *courier.Outbox) bool { return o.Senders() == q.Senders })
	if at < 0 {
		return "", actor.ErrStopped
	}
	if !change.rejects {
		return fmt.Sprintf("%v has decided its next message from %s", to, q.Senders), outboxes[at].Retry(ctx, to)
	}
	first, err := persistence.ParseOffset(q.Messages[0].Offset)
	if err != nil {
		return "", err
	}
	through := change.through
	if through.IsZero() {
		through = first
	}
	if through.Before(first) {
		return fmt.Sprintf("nothing was rejected: the first message from %s to %v has the offset %v", q.Senders, to, first), nil
	}
	done := fmt.Sprintf("rejected the waiting messages from %s to %v", q.Senders, to)
	if through != lastOffset {
		done += " up to the offset " + through.String()
	}
	return done, outboxes[at].Reject(ctx, to, through)
}
