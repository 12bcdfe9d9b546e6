package host

import (
	"net/url"
	"strings"
	"sync"
	"weak"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/askstats"
	"github.com/troupe-go/troupe/internal/local/ref"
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

// minRefsPart is the size up to which a part keeps refs that nobody uses.
const minRefsPart = 64

// entityRef is the ref to an entity.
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
	hash := xxhash.Sum64String(id)
	p := &r.parts[hash%uint64(len(r.parts))]
	p.mu.Lock()
	defer p.mu.Unlock()
	if e := p.all.getHashed(id, hash); e != nil {
		return e.PID()
	}
	e := &entityRef{refs: r, id: id}
	e.shard, e.err = r.table.IsolatedShardOf(id)
	ref.Init(&e.VirtualRef, r.table.sys, e)
	p.keep(e)
	return e.PID()
}

// keep adds a ref. The caller holds the lock.
func (p *refsPart) keep(e *entityRef) {
	if p.all.len() >= p.full {
		p.all.sweep()
		p.full = max(minRefsPart, p.all.len()*5/4)
	}
	p.all.add(e.id, weakRef{weak.Make(e)})
}

// resolve returns the ref for a path received from another node.
func (r *refs) resolve(path string) (actor.PID, bool) {
	id, err := url.PathUnescape(strings.TrimPrefix(path, r.prefix))
	if err != nil || id == "" || len(id) > maxID {
		return actor.PID{}, false
	}
	return r.get(id), true
}

func (e *entityRef) Traits() ref.Traits {
	return ref.Traits{Named: e, Locator: e, AskStats: e.refs.asks}
}

func (e *entityRef) Path() string { return e.refs.prefix + Escape(e.id) }

func (e *entityRef) Send(m ref.Envelope) (*actor.Latch, error) {
	return Retry(e.refs.table.deliverTo(e.shard, e.err, MessageFor(e.id, m), &e.at))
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

func (e *entityRef) Explain(any) ref.Explanation {
	return ref.Explained(e.refs.table.explain(e.shard, e.id))
}
