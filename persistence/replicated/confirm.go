package replicated

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/replicas"
	"github.com/troupe-go/troupe/internal/storage/appends"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// This file is a sharded replica's side of the backlog. It maintains one invariant: if another
// replica may lack one of the stored events, the backlog for that replica lists the entity.
//
// A replica adds a record before it stores events, unless it has added one since it last received a
// request for a confirmation. A sweeper deletes only records that it has read before it sent that
// request. So a record that covers unconfirmed events is never deleted without a replacement.

// maxConfirmations is how many requests for a confirmation may wait for each peer. The oldest one is
// dropped at the limit, and its sweeper tries again later.
const maxConfirmations = 8

// confirmation is a sweeper's request to be told when a peer has the events.
type confirmation struct {
	asker  actor.PID
	events Version
}

// routes is the part of a replica that doesn't depend on its type parameters.
type routes interface {
	routeTo(t *replicas.EntityType, other string) route
}

func (r *replica[S, C, E]) routeTo(t *replicas.EntityType, other string) route {
	cfg := r.cfg // the backlog outlives the replica, and must not keep its state in memory
	return route{
		entities: t, from: cfg.Replica, to: other, journal: cfg.Store.Journal,
		request: func() any { return cfg.command(Message{Confirm: other}) },
	}
}

// ResumeReplication implements [replicas.Replica].
func (r *replica[S, C, E]) ResumeReplication(sys *actor.System, t *replicas.EntityType) {
	n, err := nodeOf(sys)
	if err != nil { // the system is stopping
		return
	}
	for _, other := range r.cfg.Others {
		b := n.backlog(r.routeTo(t, other))
		func() {
			defer contain.Panic(func(*actor.PanicError) {}) // Ref may reject the placeholder id
			b.noteRef(r.cfg.Ref(other).PID())
		}()
	}
}

// findBacklogs gives each peer its backlog, if the replica is a sharded entity. Other replicas need
// none, because their program keeps them running.
func (r *replica[S, C, E]) findBacklogs(ctx *actor.Context) {
	t, id := replicas.Locate(ctx.System(), ctx.Self())
	if t == nil {
		return
	}
	r.entityID = id
	for _, other := range r.cfg.Others {
		b := r.node.backlog(withSampleJournal(r.routeTo(t, other)))
		b.noteRef(r.cfg.Ref(other).PID())
		r.peer(other).backlog = b
	}
}

// withSampleJournal returns r with the journal of the type's sample. A factory may choose the journal
// by the entity's id, and a starting node finds only the sample's.
func withSampleJournal(r route) route {
	if sample, ok := r.entities.Sample().(routes); ok {
		if s := sample.routeTo(r.entities, r.to); s.from == r.from {
			r.journal = s.journal
		}
	}
	return r
}

// PrepareWrite implements [journals.WritePreparer]. It lists the entity in the backlog of each
// replica that will lack the new events.
func (r *replica[S, C, E]) PrepareWrite(ctx *actor.Context, proceed func(journals.Prepared)) {
	var unlisted []*peer
	for _, other := range r.cfg.Others {
		if p := r.peer(other); p.backlog != nil && !p.listed && other != r.source {
			unlisted = append(unlisted, p)
		}
	}
	listEntity(ctx, r.entityID, unlisted, cmp.Or(r.cfg.Store.WriteTimeout, appends.Timeout), proceed)
}

// listEntity adds the entity id to the backlogs of the peers, and then calls proceed. The actor's
// messages wait meanwhile.
func listEntity(ctx *actor.Context, id string, peers []*peer, timeout time.Duration, proceed func(journals.Prepared)) {
	if len(peers) == 0 {
		proceed(journals.Prepared{})
		return
	}
	sys, batches := ctx.System(), make([]*appends.Batch, len(peers))
	for i, p := range peers {
		batches[i] = p.backlog.add(id)
	}
	actor.Await(ctx, func(c context.Context) (_ struct{}, err error) {
		c, cancel := await.Limit(c, sys, timeout)
		defer cancel()
		for _, b := range batches {
			err = errors.Join(err, b.Wait(c))
		}
		return struct{}{}, err
	}, func(_ struct{}, err error) {
		for _, p := range peers {
			p.listed = err == nil
		}
		if err != nil {
			err = fmt.Errorf("record that other replicas need the events: %w", err)
		}
		proceed(journals.Prepared{Err: err})
	})
}

// confirmLater handles a sweeper's request: it replies when the replica named other has all events
// of l.
func (r *replica[S, C, E]) confirmLater(ctx *actor.Context, l Log, other string) {
	p := r.peer(other)
	p.listed = false // the sweeper is about to delete the record
	if r.diverged != nil || !slices.Contains(r.cfg.Others, other) {
		ctx.Reply(Message{}) // these events must not, or needn't, be delivered
		return
	}
	if len(p.waiting) == maxConfirmations {
		p.waiting = slices.Delete(p.waiting, 0, 1)
	}
	p.waiting = append(p.waiting, confirmation{ctx.Sender(), maps.Clone(l.Seen)})
	p.confirm()
	if len(p.waiting) > 0 {
		p.checkSoon = true
		r.pull(l, other)
	}
}

// confirm answers the waiting requests whose events the peer has reported.
func (p *peer) confirm() {
	p.waiting = slices.DeleteFunc(p.waiting, func(c confirmation) bool {
		confirmed := p.seen.includes(c.events)
		if confirmed {
			c.asker.Tell(Message{})
		}
		return confirmed
	})
}
