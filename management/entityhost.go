package management

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/sharding"
)

// host returns the address of the node that hosts the shard of the entity in q, whether the entity
// is running there and, if so, its statistics and in-memory state. It queries that node through the
// route for inspecting actors.
func (h detailsHandler) host(ctx context.Context, region sharding.Region, q entityQuery) (body adminapi.EntityHost, err error) {
	body.Node, err = hostOfEntity(ctx, h.cl.System(), region, q.id)
	if err != nil || body.Node == "" {
		return body, err
	}
	path := actorsPath + url.PathEscape(entityRefRoot[1:]+q.typ+"/"+url.PathEscape(q.id))
	answer, err := h.peers.ask(ctx, body.Node, peerRequest{path, url.Values{"node": {body.Node}, "partial": {"true"}}.Encode()})
	switch {
	case err != nil || answer.Status == http.StatusNotFound:
		return body, err
	case answer.Status == http.StatusOK:
		body.Runs = true
		return body, json.Unmarshal(answer.Body, &body.Actor)
	}
	body.Runs = answer.Status == http.StatusGatewayTimeout // the entity is busy
	var problem adminapi.Problem
	if json.Unmarshal(answer.Body, &problem) != nil {
		problem.Detail = string(answer.Body)
	}
	return body, errors.New(problem.Detail)
}

// maxReceivers is the maximum number of stuck receivers whose queues are searched for durable
// messages sent by one entity.
const maxReceivers = 20

// stuck returns the durable messages to or from the entity in q that are undelivered because their
// receiver is stuck.
func (h detailsHandler) stuck(ctx context.Context, q entityQuery) (adminapi.EntityMessages, error) {
	s := stuckSearch{peers: h.peers, entity: q.name(), found: adminapi.EntityMessages{Messages: []adminapi.StuckMessage{}}}
	answers, unasked := askMembers[adminapi.Outboxes](ctx, h.peers, outboxesPath)
	var all []adminapi.Outbox
	for _, answer := range answers {
		all = append(all, answer.Outboxes...)
	}
	all = bySenders(all, func(o adminapi.Outbox) adminapi.Courier { return o.Courier })
	for _, o := range all {
		if o.Trouble != "" {
			s.note("the outbox of %s has trouble: %s", o.Senders, o.Trouble)
		}
		listed := slices.ContainsFunc(o.Stuck, func(r adminapi.StuckReceiver) bool { return r.Receiver == s.entity })
		if listed || o.StuckReceivers > len(o.Stuck) {
			s.search(ctx, o.Courier, s.entity)
		}
	}
	for _, o := range all {
		if o.Senders == q.typ {
			s.searchSent(ctx, o)
		}
	}
	for _, u := range unasked {
		s.note("%s was not asked: %s", u.Node, u.Error)
	}
	return s.found, nil
}

// stuckSearch collects the durable messages to or from one entity that are waiting for a stuck
// receiver.
type stuckSearch struct {
	peers  *peers
	entity string
	found  adminapi.EntityMessages
}

func (s *stuckSearch) note(format string, args ...any) {
	text := clip(fmt.Sprintf(format, args...), maxNote)
	if len(s.found.Notes) < maxNotes && !slices.Contains(s.found.Notes, text) {
		s.found.Notes = append(s.found.Notes, text)
	}
}

func (s *stuckSearch) searchSent(ctx context.Context, o adminapi.Outbox) {
	for _, r := range o.Stuck[:min(len(o.Stuck), maxReceivers)] {
		if r.Receiver != s.entity {
			s.search(ctx, o.Courier, r.Receiver)
		}
	}
	if o.StuckReceivers > maxReceivers {
		s.note("only the oldest %d of %d stuck receivers were searched for messages from the entity; see troupe outbox list", maxReceivers, o.StuckReceivers)
	}
}

// search fetches the durable messages that courier c has queued for receiver. If the receiver is
// stuck, it adds the messages to or from s.entity to s.found.
func (s *stuckSearch) search(ctx context.Context, c adminapi.Courier, receiver string) {
	if ctx.Err() != nil {
		return
	}
	all, err := askMember[adminapi.MessageQueues](ctx, s.peers, c.Node, receiversPath+url.PathEscape(receiver))
	if err != nil {
		s.note("the messages for %s can't be read: %v", receiver, err)
		return
	}
	for _, queue := range all.Queues {
		if queue.Senders != c.Senders || queue.Stuck == nil {
			continue
		}
		if queue.Trouble != "" {
			s.note("the outbox of %s has trouble: %s", c.Senders, queue.Trouble)
		} else if queue.Stuck.Messages > uint64(len(queue.Messages)) {
			s.note("only the first %d of %d messages from %s to %s were read", len(queue.Messages), queue.Stuck.Messages, c.Senders, receiver)
		}
		for _, m := range queue.Messages {
			s.add(adminapi.StuckMessage{DurableMessage: m, Cause: clip(queue.Stuck.Cause, maxNote)})
		}
	}
}

func (s *stuckSearch) add(m adminapi.StuckMessage) {
	switch {
	case m.To != s.entity && m.From != s.entity:
	case len(s.found.Messages) == pageSize:
		s.note("more than %d messages are stuck; see troupe outbox list", pageSize)
	default:
		s.found.Messages = append(s.found.Messages, m)
	}
}
