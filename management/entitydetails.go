package management

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/sched"
	"github.com/troupe-go/troupe/sharding"
)

// get responds with an entity's shard and host, and with the details that the include parameter
// selects, such as the state or the history. A node that can't host the entity type has no access
// to the type's stores, so it fetches the details from a member that can host the type.
func (h detailsHandler) get(w http.ResponseWriter, r *http.Request) {
	q, err := h.queryOf(r)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	region, mayForward := regionNamed(h.cl.System(), q.typ), q.parts != nil && !q.isImplied && r.FormValue("node") == ""
	switch {
	case region == nil && mayForward:
		h.forward(w, r, q)
		return
	case region == nil:
		writeError(w, r, http.StatusNotFound, noRegion(q.typ))
		return
	}
	p := region.Locate(q.id)
	if p.Shard < 0 {
		writeError(w, r, http.StatusBadRequest, p.Why)
		return
	}
	body := adminapi.EntityDetails{}
	if mayForward && !h.hosts(region) {
		body = h.askHostOfType(r, q)
	}
	if body.Source == nil && q.parts != nil {
		body = h.read(r.Context(), region, q)
	}
	body.Entity = adminapi.Entity{Type: q.typ, ID: q.id, Shard: p.Shard, Node: p.Node.Addr, Why: p.Why}
	writeJSON(w, http.StatusOK, body)
}

// forward handles a request about an entity type that this node hasn't started. It forwards the
// request to a member that knows the type, or responds with 404 if there is none.
func (h detailsHandler) forward(w http.ResponseWriter, r *http.Request, q entityQuery) {
	best, unasked := h.findMember(r.Context(), q)
	if best.Node == "" {
		text := noRegion(q.typ) + " on any member; troupe shard list shows the types of a member, and troupe saga show a saga"
		if unasked != nil {
			text += "; but not all nodes have answered: " + unasked.Error()
		}
		writeError(w, r, http.StatusNotFound, text)
		return
	}
	r.Form.Set("node", best.Node)
	h.peers.forward(w, r, best.Node, q.path())
}

// askHostOfType fetches the entity details that q requests from a member that can host the entity's
// type. It returns the zero value if no such member responds.
func (h detailsHandler) askHostOfType(r *http.Request, q entityQuery) adminapi.EntityDetails {
	best, _ := h.findMember(r.Context(), q)
	if !best.HostsType {
		return adminapi.EntityDetails{}
	}
	query := maps.Clone(r.Form)
	query.Set("include", strings.Join(q.parts, ","))
	body, err := askMemberWith[adminapi.EntityDetails](r.Context(), h.peers, best.Node, q.path(), query)
	if err != nil {
		return adminapi.EntityDetails{}
	}
	return body
}

// findMember queries all members, and returns the one that can provide the most details about the
// entity in q. best.Node is empty if no responding member knows the entity type. If any members
// failed to respond, unasked is the error of one of them.
func (h detailsHandler) findMember(ctx context.Context, q entityQuery) (best adminapi.EntitySource, unasked error) {
	bestRank := 0
	for page := range slices.Chunk(knownNodes(h.cl), pageSize) {
		answers, errs := make([]peerResponse, len(page)), make([]error, len(page))
		sched.Each(h.cl.System(), len(page), func(i int) {
			query := url.Values{"node": {page[i]}, "include": {partSource}}
			answers[i], errs[i] = h.peers.ask(ctx, page[i], peerRequest{q.path(), query.Encode()})
		})
		for i, addr := range page {
			if errs[i] != nil {
				unasked = errs[i]
			} else if source, rank := rankSource(addr, answers[i]); rank > bestRank {
				best, bestRank = source, rank
			}
		}
	}
	return best, unasked
}

// rankSource rates the member at addr as a source of entity details, based on its answer to a
// request with include=source. Rank 0 means that the member is of no use. Members that can host the
// entity type rank highest, followed by those that show stored events.
func rankSource(addr string, answer peerResponse) (source adminapi.EntitySource, rank int) {
	var body adminapi.EntityDetails
	_ = json.Unmarshal(answer.Body, &body) // an error response leaves body.Source nil
	source.Node = addr
	switch {
	case answer.Status != http.StatusOK && answer.Status != http.StatusBadRequest:
		return source, 0
	case body.Source == nil: // the member refuses the id
		return source, 1
	}
	source.HostsType, rank = body.Source.HostsType, 2
	if body.Source.ShowsEvents {
		rank++
	}
	if source.HostsType {
		rank += 2
	}
	return source, rank
}

// read concurrently reads the parts of the entity details that q requests, such as the state and
// the history. If a read fails, the error is recorded in that part, and the other parts are
// unaffected.
func (h detailsHandler) read(ctx context.Context, region sharding.Region, q entityQuery) (body adminapi.EntityDetails) {
	body.Source = &adminapi.EntitySource{Node: h.cl.Self().Addr, HostsType: h.hosts(region), ShowsEvents: h.journal != nil}
	ctx, cancel := sched.WithTimeoutCause(ctx, h.cl.System(), q.timeout(), fmt.Errorf("no result within %v", q.timeout()))
	defer cancel()
	p := partReader{ctx: ctx, sys: h.cl.System(), query: q, reads: h.reads}
	host := func(ctx context.Context, q entityQuery) (adminapi.EntityHost, error) { return h.host(ctx, region, q) }
	readPart(&p, partHost, &body.Host, host, func(b *adminapi.EntityHost, why string) { b.Error = why })
	readPart(&p, partState, &body.Stored, h.state, func(b *adminapi.EntityState, why string) { b.Error = why })
	readPart(&p, partReminders, &body.Reminders, h.reminders, func(b *adminapi.EntityReminders, why string) {
		b.Reminders, b.Error = []adminapi.EntityReminder{}, why
	})
	readPart(&p, partStuck, &body.Stuck, h.stuck, func(b *adminapi.EntityMessages, why string) {
		b.Messages, b.Notes = []adminapi.StuckMessage{}, []string{why}
	})
	readPart(&p, partHistory, &body.History, h.history, func(b *adminapi.EntityHistory, why string) {
		b.Events, b.Error = append([]adminapi.StoredEvent{}, b.Events...), why
	})
	sched.Join(p.sys, p.running...)
	return body
}

// partReader holds the state shared by the concurrent reads that serve one request for entity
// details.
type partReader struct {
	ctx     context.Context
	sys     *actor.System
	query   entityQuery
	reads   map[string]chan struct{}
	running []*actor.Latch // one for each read, which opens when the read has ended
}

// readPart starts a goroutine that calls read and stores the result in *part. If read returns an
// error, fail records its text in the result. readPart does nothing unless the request's include
// parameter selects name.
func readPart[T any](p *partReader, name string, part **T, read func(context.Context, entityQuery) (T, error), fail func(*T, string)) {
	if !slices.Contains(p.query.parts, name) {
		return
	}
	p.running = append(p.running, sched.Go(p.sys, func() {
		body, err := isolated(p.ctx, p.sys, p.reads[name], func() (T, error) { return read(p.ctx, p.query) })
		if err != nil {
			fail(&body, clip(err.Error(), 4*maxNote))
		}
		*part = &body
	}))
}
