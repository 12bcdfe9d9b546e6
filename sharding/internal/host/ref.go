package host

import (
	"context"
	"net/url"
	"strings"
	"sync"
	"weak"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/askstats"
)

// refs has one ref for each entity, so that refs to the same entity are equal. It doesn't
// keep the refs alive. It is divided by a hash of the ids, so callers rarely wait for each
// other.
type refs struct {
	table  *Table
	asks   *askstats.Stats // those of the table, one load closer to an ask
	prefix string
	parts  [128]refsPart
}

// refsPart has some of the refs. It removes those that nobody uses any more when it would
// grow: new entities get a ref each, and a cleanup for each of them would cost more than
// all the rest of the ref.
type refsPart struct {
	mu   sync.Mutex
	all  index[weakRef, entityRef]
	full int // size at which the unused ones are removed
}

// weakRef doesn't keep its ref alive.
type weakRef struct{ weak.Pointer[entityRef] }

func (w weakRef) of(id string) *entityRef {
	if e := w.Value(); e != nil && e.id == id {
		return e
	}
	return nil
}

func (w weakRef) gone() bool { return w.Value() == nil }

// refsPartMin is the size up to which a part keeps refs that nobody uses.
const refsPartMin = 64

// entityRef is a ref to an entity and its handler.
type entityRef struct {
	actor.VirtualRef
	refs  *refs
	id    string
	at    *record // of the entity, if it was on this node; guarded by the route's lock
	err   error   // why there is no shard; nil: there is one
	shard uint32
}

func newRefs(t *Table) *refs { return &refs{table: t, asks: t.asks, prefix: refPrefix(t.name)} }

func (r *refs) get(id string) actor.PID {
	p := &r.parts[xxhash.Sum64String(id)%uint64(len(r.parts))]
	p.mu.Lock()
	defer p.mu.Unlock()
	if e := p.all.get(id); e != nil {
		return e.PID()
	}
	e := &entityRef{refs: r, id: id}
	e.shard, e.err = r.table.IsolatedShardOf(id)
	e.Init(r.table.sys, e)
	p.keep(e)
	return e.PID()
}

// keep adds a ref. The caller holds the lock.
func (p *refsPart) keep(e *entityRef) {
	if p.all.len() >= p.full {
		p.all.sweep()
		p.full = max(refsPartMin, p.all.len()*5/4)
	}
	p.all.add(e.id, weakRef{weak.Make(e)})
}

// resolve returns the ref for a path received from another node.
func (r *refs) resolve(path string) (actor.PID, bool) {
	id, err := url.PathUnescape(strings.TrimPrefix(path, r.prefix))
	if err != nil || id == "" || len(id) > idMax {
		return actor.PID{}, false
	}
	return r.get(id), true
}

// AskStats makes package actor measure the asks to the entity.
func (e *entityRef) AskStats() *askstats.Stats { return e.refs.asks }

func (e *entityRef) Path() string { return e.refs.prefix + Escape(e.id) }

func (e *entityRef) DeliverTraced(msg any, from actor.PID, t actor.Trace) error {
	return e.Deliver(actor.WithTrace(msg, t), from)
}

func (e *entityRef) Deliver(msg any, from actor.PID) error {
	return e.refs.table.deliverTo(e.shard, e.err, Message{ID: e.id, Msg: msg, From: from}, &e.at)
}

// DeliverAtOnce is DeliverTraced that doesn't wait for a full mailbox.
func (e *entityRef) DeliverAtOnce(msg any, from actor.PID, t actor.Trace) error {
	return e.refs.table.deliverTo(e.shard, e.err, Message{ID: e.id, Msg: actor.WithTrace(msg, t), From: from, AtOnce: true}, &e.at)
}

// DeliverOrRetry is DeliverTraced for a sender that waits while a connection or buffer is full.
func (e *entityRef) DeliverOrRetry(msg any, from actor.PID, t actor.Trace, atOnce bool) (*actor.Latch, error) {
	m := Message{ID: e.id, Msg: actor.WithTrace(msg, t), From: from, AtOnce: atOnce, Patient: true}
	return Retry(e.refs.table.deliverTo(e.shard, e.err, m, &e.at))
}

// DeliverAsk is DeliverTraced for a request that an entity of this node may be waiting for.
func (e *entityRef) DeliverAsk(msg any, from actor.PID, t actor.Trace, origin context.Context) error {
	return e.refs.table.deliverTo(e.shard, e.err, Message{ID: e.id, Msg: actor.WithTrace(msg, t), From: from, Origin: origin}, &e.at)
}

// LocalActor lets package actor find cycles of asks.
func (e *entityRef) LocalActor(any) (pid actor.PID) {
	if e.err == nil {
		e.refs.table.withHosted(e.shard, func(s *entitySet) {
			if r := s.records.get(e.id); r != nil {
				pid = r.pid
			}
		})
	}
	return pid
}

// DelayCause tells an asker that has given up what its message waits for on this node.
func (e *entityRef) DelayCause() error {
	_, cause := e.refs.table.explain(e.shard, e.id)
	return cause
}

// NextHop tells such an asker where its message has gone.
func (e *entityRef) NextHop() actor.PID {
	next, _ := e.refs.table.explain(e.shard, e.id)
	return next
}
