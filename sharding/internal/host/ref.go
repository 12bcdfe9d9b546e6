package host

import (
	"net/url"
	"strings"
	"sync"
	"weak"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// refs holds one ref for each entity, so that refs to the same entity are equal. It doesn't keep
// the refs alive. It is divided by a hash of the ids, so that callers rarely wait for each other.
type refs struct {
	table  *Table
	asks   *asks.Stats // a copy of table.asks, which saves each ask a memory load
	prefix string
	parts  [128]refsPart
}

func newRefs(t *Table) *refs { return &refs{table: t, asks: t.asks, prefix: refPrefix(t.name)} }

func (r *refs) get(id string) actor.PID {
	hash := xxhash.Sum64String(id)
	return r.parts[hash%uint64(len(r.parts))].get(r, id, hash)
}

// resolve returns the ref for a path received from another node.
func (r *refs) resolve(path string) (actor.PID, bool) {
	id, err := url.PathUnescape(strings.TrimPrefix(path, r.prefix))
	if err != nil || id == "" || len(id) > maxID {
		return actor.PID{}, false
	}
	return r.get(id), true
}

// refsPart holds the refs for some of the ids. It removes the unused refs whenever it has grown by
// a quarter, because a runtime cleanup for each ref would cost more than the ref itself.
type refsPart struct {
	mu   sync.Mutex
	all  index[weakRef, entityRef]
	full int // the size at which the unused refs are removed
}

// minRefsPart is the size up to which a part keeps refs that nobody uses.
const minRefsPart = 64

func (p *refsPart) get(owner *refs, id string, hash uint64) actor.PID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e := p.all.getHashed(id, hash); e != nil {
		return e.pid
	}
	var e *entityRef
	access.Direct.AllocRefs(1, func(state *entityRef, pid actor.PID) { e, state.pid = state, pid })
	e.refs, e.id = owner, id
	e.shard, e.err = owner.table.IsolatedShardOf(id)
	ref.Init(owner.table.sys, e.pid, e)
	if p.all.len() >= p.full {
		p.all.sweep()
		p.full = max(minRefsPart, p.all.len()*5/4)
	}
	p.all.add(id, weakRef{weak.Make(e)})
	return e.pid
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

// entityRef is the ref to an entity.
type entityRef struct {
	pid    actor.PID
	refs   *refs
	id     string
	cached *record // the entity's record if it was last found on this node; guarded by the route's lock
	err    error   // the reason why the id belongs to no shard, or nil
	shard  uint32
}

func (e *entityRef) Traits() ref.Traits {
	return ref.Traits{Named: e, Locator: e, AskStats: e.refs.asks}
}

func (e *entityRef) Path() string { return e.refs.prefix + Escape(e.id) }

func (e *entityRef) Send(m ref.Envelope) (*actor.Latch, error) {
	return Retry(e.refs.table.deliverTo(e.shard, e.err, MessageFor(e.id, m), &e.cached))
}

// LocalActor returns the entity's actor if it runs on this node. Package actor uses it to find
// cycles of asks.
func (e *entityRef) LocalActor(any) (pid actor.PID) {
	if e.err == nil {
		e.refs.table.routes[e.shard].withHosted(func(s *entitySet) {
			if r := s.records.get(e.id); r != nil {
				pid = r.pid
			}
		})
	}
	return pid
}

func (e *entityRef) Explain(any) ref.Explanation {
	return ref.Explained(e.refs.table.routes[e.shard].explain(e.id))
}
