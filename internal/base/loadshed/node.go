package loadshed

import (
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// Members are the actors of a gate, running or not.
type Members interface {
	// RefOf returns the actor.PID of the member with an id.
	RefOf(id string) any
}

// Node has the gates of an actor system. It is safe for concurrent use.
type Node struct {
	// AdmitsStart reports whether a message may start an actor of a gate. Otherwise the message is an ask, and has been
	// refused. from is the sender's actor.PID, and id names the receiver among the members.
	AdmitsStart func(g *Gate, msg, from any, members Members, id string) bool

	// TenantKey is the key of the metadata that names the tenant of an ask, or empty.
	TenantKey string

	mu    sync.Mutex
	gates []*Gate
}

// TenantOf returns the tenant of a request in transit.
func (n *Node) TenantOf(request any) Tenant {
	if n.TenantKey == "" {
		return Tenant{}
	}
	_, carried := wire.Split(request)
	return Tenant{Name: carried.Metadata.Get(n.TenantKey), Counts: true}
}

// Gate returns the gate of the entity type with a name or, unless entities is set, of the actors of the Go type with that name.
func (n *Node) Gate(now time.Time, name string, entities bool) *Gate {
	n.mu.Lock()
	defer n.mu.Unlock()
	at := slices.IndexFunc(n.gates, func(g *Gate) bool { return g.name == name && g.entities == entities })
	if at >= 0 {
		return n.gates[at]
	}
	g := &Gate{name: name, entities: entities, epoch: now}
	g.next.Store(always)
	n.gates = append(n.gates, g)
	return g
}

// Reports describes the groups that have refused asks within the last 5 to 10 s because of a lasting overload.
func (n *Node) Reports(now time.Time) (all []Report) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, g := range n.gates {
		all = append(all, g.reports(now)...)
	}
	return all
}
