package singleton

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/internal/zones/crossing"
)

// ProxyConfig identifies a singleton in another zone. Name is required.
type ProxyConfig struct {
	// Zone is the zone in which the singleton runs.
	Zone string
	// Name and Role must match the singleton's [Config] in that zone.
	Name, Role string
}

// Proxy returns a ref to the singleton of another zone. Every zone runs its own instance, and the
// ref that [Start] returns leads to the instance of the local zone.
//
// Messages are sent to the entrance, the oldest node of the role in the other zone, which forwards
// them. They become dead letters at once if this node doesn't know the zone, and after some seconds
// if the zone is cut off. If only the link to the entrance is broken, another node relays the
// messages, in order. When the entrance leaves or becomes unreachable, later messages wait until it
// has forwarded the earlier ones or is downed.
//
// The ref works on this node only.
func Proxy[M any](cl *cluster.Cluster, cfg ProxyConfig) (actor.Ref[M], error) {
	pid, err := newZoneProxy(cl, cfg)
	return actor.Narrow[M](pid), err
}

// newZoneProxy is the part of [Proxy] that doesn't depend on the type of the messages.
func newZoneProxy(cl *cluster.Cluster, cfg ProxyConfig) (actor.PID, error) {
	if cfg.Name == "" {
		return actor.PID{}, errors.New("singleton proxy: Name is empty: want the name of the singleton")
	}
	if err := Register(cl.System().Registry()); err != nil {
		return actor.PID{}, fmt.Errorf("singleton proxy %s: %w", wire.Excerpt(cfg.Name), err)
	}
	p := &zoneProxy{cluster: cl, cfg: cfg}
	p.self = ref.New(cl.System(), "/singleton-proxy/"+cfg.Zone+"/"+cfg.Name, p)
	return p.self, nil
}

// zoneProxy is the ref to a singleton of another zone.
type zoneProxy struct {
	cluster *cluster.Cluster
	cfg     ProxyConfig
	self    actor.PID

	mu      sync.Mutex
	current *entrance // entrance to the other zone; nil before the first message
}

// entrance identifies the manager in another zone that forwards this node's messages to that zone's
// instance.
type entrance struct {
	crossing.Target
	sending atomic.Int64 // number of Send calls in progress that use this entrance
}

func (p *zoneProxy) Traits() ref.Traits { return ref.Traits{Isolated: true} }

// Explain lets an ask that has timed out report why the other zone's node isn't connected.
func (p *zoneProxy) Explain(any) ref.Explanation {
	if n, ok := p.oldest(); ok {
		return ref.Explained(managerAt(p.cluster.System(), n, p.cfg.Name), nil)
	}
	return ref.Explanation{}
}

// oldest returns the member of the other zone that should serve as the entrance, and false if none
// is known.
func (p *zoneProxy) oldest() (membership.Node, bool) {
	v, _ := p.cluster.State().InZone(p.cfg.Zone)
	return gossip.Entrance(v, p.cfg.Role, 0)
}

// enter returns the entrance through which to send one message, or nil if none is known. It
// increments the entrance's sending counter, which the caller must decrement after sending.
func (p *zoneProxy) enter() *entrance {
	p.mu.Lock()
	defer p.mu.Unlock()
	n, ok := p.oldest()
	if !ok {
		return nil
	}
	if former := p.current; former == nil || former.Node != n {
		next := crossing.Target{Zone: p.cfg.Zone, Node: n, Path: "/system/" + managerName(p.cfg.Name), Role: p.cfg.Role}
		if former == nil || crossing.Follow(p.cluster.System(), former.Target, next, &former.sending, flush{}) {
			p.current = &entrance{Target: next}
		}
	}
	p.current.sending.Add(1)
	return p.current
}

func (p *zoneProxy) Send(e ref.Envelope) (retry *actor.Latch, err error) {
	if entrance := p.enter(); entrance != nil {
		defer entrance.sending.Add(-1)
		e.AtOnce = false // the channel to another zone never blocks
		return ref.Pass(crossing.Ref(p.cluster.System(), entrance.Target), e)
	}
	err = fmt.Errorf("singleton %q: no node of zone %q with the role %q is known", p.cfg.Name, p.cfg.Zone, p.cfg.Role)
	ref.Refuse(p.cluster.System(), p.self, e.Msg, e.From, actor.DropUnreachable, err)
	return nil, err
}
