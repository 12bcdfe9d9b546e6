package management

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/sched"
)

const (
	outboxesPath  = "/api/v1/outboxes"
	refusedPath   = outboxesPath + "/refused"
	receiversPath = outboxesPath + "/receivers/"

	courierAbsent = "the courier runs on no node that has answered; see troupe singleton list"
)

// outboxesHandler serves the backlog of durable messages. It queries each node about the couriers
// that run there, so the node that receives the HTTP request doesn't need an outbox of its own.
type outboxesHandler struct {
	cl    *cluster.Cluster
	peers *peers
}

// list responds with the outboxes of all nodes. If the request has a node parameter, it has already
// been routed to that node, and list reports only the local outboxes.
func (h outboxesHandler) list(w http.ResponseWriter, r *http.Request) {
	body := adminapi.Outboxes{Outboxes: []adminapi.Outbox{}, Unasked: []adminapi.NodeError{}}
	if r.FormValue("node") != "" {
		ctx, cancel := sched.WithTimeout(r.Context(), h.cl.System(), statusTimeout)
		defer cancel()
		for _, o := range courier.Outboxes(h.cl.System()) {
			body.Outboxes = append(body.Outboxes, h.describe(ctx, o))
		}
		for _, c := range h.stranded() {
			body.Outboxes = append(body.Outboxes, adminapi.Outbox{Courier: c, Stuck: []adminapi.StuckReceiver{}})
		}
		writeJSON(w, http.StatusOK, body)
		return
	}
	answers, unasked := askMembers[adminapi.Outboxes](r.Context(), h.peers, outboxesPath)
	for _, answer := range answers {
		body.Outboxes = append(body.Outboxes, answer.Outboxes...)
	}
	body.Outboxes, body.Unasked = bySenders(body.Outboxes, func(o adminapi.Outbox) adminapi.Courier { return o.Courier }), unasked
	writeJSON(w, http.StatusOK, body)
}

// stranded returns a warning entry for each entity type that has pending durable messages but no
// outbox on any node to deliver them.
func (h outboxesHandler) stranded() (all []adminapi.Courier) {
	for _, s := range courier.StrandedTypes(h.cl.System()) {
		trouble := fmt.Sprintf("durable messages are pending, but no node has an outbox (%s); %s", s.Example, courier.StrandedAdvice)
		all = append(all, adminapi.Courier{Senders: s.Senders, Trouble: trouble})
	}
	return all
}

// bySenders sorts the outbox entries from several nodes by the entity type of their senders, in
// place. It removes the placeholder entries from nodes that don't run a type's courier, but keeps
// one placeholder if no node runs that courier.
func bySenders[T any](all []T, courierOf func(T) adminapi.Courier) []T {
	slices.SortStableFunc(all, func(a, b T) int {
		return cmp.Or(cmp.Compare(courierOf(a).Senders, courierOf(b).Senders), cmp.Compare(courierOf(b).Node, courierOf(a).Node))
	})
	kept := all[:0]
	for _, one := range all {
		if c := courierOf(one); c.Node != "" || len(kept) == 0 || courierOf(kept[len(kept)-1]).Senders != c.Senders {
			kept = append(kept, one)
		}
	}
	return kept
}

// describe returns the status of outbox o. If o's courier doesn't run on this node, it returns a
// placeholder whose Node field is empty.
func (h outboxesHandler) describe(ctx context.Context, o *courier.Outbox) adminapi.Outbox {
	body := adminapi.Outbox{Courier: adminapi.Courier{Senders: o.Senders(), Trouble: courierAbsent}, Stuck: []adminapi.StuckReceiver{}}
	running := courier.Running(h.cl.System())
	at := slices.IndexFunc(running, func(s courier.Status) bool { return s.Senders == o.Senders() })
	if at < 0 {
		return body
	}
	s, err := o.Status(ctx)
	if err != nil { // fall back to the last known status
		s = running[at]
		s.Trouble = cmp.Or(s.Trouble, err.Error())
	}
	body.Node, body.Trouble, body.Paused = h.cl.Self().Addr, s.Trouble, s.Paused
	body.Moving, body.LagSeconds = s.Moving, s.Lag.Seconds()
	body.StuckReceivers, body.StuckMessages, body.StuckSeconds = s.StuckReceivers, s.StuckMessages, s.StuckFor.Seconds()
	body.Decided, body.Retries, body.DeadLetters = s.Decided, s.Retries, s.DeadLetters
	for _, one := range s.Stuck {
		body.Stuck = append(body.Stuck, adminapi.StuckReceiver{
			Receiver: one.String(), Messages: one.Messages, Parked: one.Parked, AgeSeconds: one.Age.Seconds(), Failures: one.Failures, Cause: one.Cause,
		})
	}
	return body
}

// refused responds with each outbox's latest dead letters, which are durable messages that their
// receivers refused.
func (h outboxesHandler) refused(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, http.StatusOK, h.queues(r, nil))
}

// messages responds with the oldest durable messages that are queued for the receiver named in the
// path.
func (h outboxesHandler) messages(w http.ResponseWriter, r *http.Request) {
	if _, all, ok := h.queuesOfReceiver(w, r); ok {
		writeJSON(w, http.StatusOK, all)
	}
}

// queuesOfReceiver returns the receiver named in r's path and its queues of durable messages,
// filtered by the optional senders parameter. If the request is invalid, it writes an error
// response, and ok is false.
func (h outboxesHandler) queuesOfReceiver(w http.ResponseWriter, r *http.Request) (to outbox.Address, all adminapi.MessageQueues, ok bool) {
	to, err := parseReceiver(pathRest(r))
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return to, all, false
	}
	all = h.queues(r, &to)
	senders := r.FormValue("senders")
	if senders == "" {
		return to, all, true
	}
	all.Queues = slices.DeleteFunc(all.Queues, func(q adminapi.MessageQueue) bool { return q.Senders != senders })
	if len(all.Queues) == 0 && len(all.Unasked) == 0 {
		writeError(w, r, http.StatusNotFound, "no outbox has senders of the type ["+senders+"]; troupe outbox list shows the types")
		return to, all, false
	}
	return to, all, true
}

// parseReceiver parses an entity address of the form "TYPE/ID" or "TYPE ID". The id may itself
// contain slashes and spaces.
func parseReceiver(text string) (outbox.Address, error) {
	at := strings.IndexAny(text, "/ ")
	if at < 1 || at == len(text)-1 {
		return outbox.Address{}, fmt.Errorf("the receiver is %.200q: name its type and its id, such as account/42", text)
	}
	return outbox.Address{Type: text[:at], ID: text[at+1:]}, nil
}

func pathOfReceiver(to outbox.Address) string { return receiversPath + url.PathEscape(to.String()) }

// queues returns, for each outbox, the durable messages queued for the receiver to, or the dead
// letters if to is nil. It queries all nodes, or only this node if r has a node parameter.
func (h outboxesHandler) queues(r *http.Request, to *outbox.Address) adminapi.MessageQueues {
	body := adminapi.MessageQueues{Queues: []adminapi.MessageQueue{}, Unasked: []adminapi.NodeError{}}
	if r.FormValue("node") != "" {
		ctx, cancel := sched.WithTimeout(r.Context(), h.cl.System(), statusTimeout)
		defer cancel()
		for _, o := range courier.Outboxes(h.cl.System()) {
			body.Queues = append(body.Queues, h.queue(ctx, o, to))
		}
		for _, c := range h.stranded() {
			body.Queues = append(body.Queues, adminapi.MessageQueue{Courier: c, Messages: []adminapi.DurableMessage{}})
		}
		return body
	}
	path := refusedPath
	if to != nil {
		path = pathOfReceiver(*to)
	}
	answers, unasked := askMembers[adminapi.MessageQueues](r.Context(), h.peers, path)
	for _, answer := range answers {
		body.Queues = append(body.Queues, answer.Queues...)
	}
	body.Queues, body.Unasked = bySenders(body.Queues, func(q adminapi.MessageQueue) adminapi.Courier { return q.Courier }), unasked
	return body
}

func (h outboxesHandler) queue(ctx context.Context, o *courier.Outbox, to *outbox.Address) adminapi.MessageQueue {
	status := h.describe(ctx, o)
	q := adminapi.MessageQueue{Courier: status.Courier, Messages: []adminapi.DurableMessage{}}
	if q.Node == "" {
		return q
	}
	read := o.DeadLetters
	if to != nil {
		read = func(ctx context.Context) ([]courier.Summary, error) { return o.Messages(ctx, *to) }
		if at := slices.IndexFunc(status.Stuck, func(s adminapi.StuckReceiver) bool { return s.Receiver == to.String() }); at >= 0 {
			q.Stuck = &status.Stuck[at]
		}
	}
	messages, err := read(ctx)
	if err != nil {
		q.Trouble = "the messages can't be read: " + err.Error()
	}
	for _, m := range messages {
		q.Messages = append(q.Messages, adminapi.DurableMessage{
			From: m.From.String(), To: m.To.String(), Command: m.Command, Time: m.Time.UTC(), Offset: m.Offset.String(), Reason: m.Reason,
		})
	}
	return q
}
