package singleton

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/crossing"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// ProxyConfig says which singleton of another zone to reach. Name is required.
type ProxyConfig struct {
	// Zone is the zone in which the singleton runs.
	Zone string
	// Name and Role must match the singleton's [Config] in that zone.
	Name, Role string
}

// Proxy returns a ref to the singleton of another zone. Every zone runs its own instance; the
// ref that [Start] returns leads to the one of this zone.
//
// Messages go to the oldest node of the role in that zone, which passes them on. They become
// dead letters while this node doesn't know the zone, and after some seconds if the zone is
// cut off. If only the link to that node is broken, another node relays the messages, which stay
// in order. When that node leaves or becomes unreachable, later messages wait until that node has passed on
// the earlier messages, or is downed.
// The ref works on this node only.
func Proxy[M any](cl *cluster.Cluster, cfg ProxyConfig) (actor.Ref[M], error) {
	if cfg.Name == "" {
		return actor.Ref[M]{}, errors.New("singleton proxy: Name is empty: want the name of the singleton")
	}
	if err := Register(cl.System().Registry()); err != nil {
		return actor.Ref[M]{}, fmt.Errorf("singleton proxy %q: %w", cfg.Name, err)
	}
	p := &zoneProxy{cluster: cl, cfg: cfg}
	p.self = ref.New(cl.System(), "/singleton-proxy/"+cfg.Zone+"/"+cfg.Name, p)
	return actor.Narrow[M](p.self), nil
}

// zoneProxy is the ref to a singleton of another zone.
type zoneProxy struct {
	cluster *cluster.Cluster
	cfg     ProxyConfig
	self    actor.PID

	mu      sync.Mutex
	current *entrance // nil before the first message
}

// entrance is the manager through which messages enter the zone.
type entrance struct {
	crossing.Target
	sending atomic.Int64 // calls that have chosen this entrance, and haven't returned yet
}

func (p *zoneProxy) Traits() ref.Traits { return ref.Traits{Isolated: true} }

// Explain lets an ask that has timed out report why the other zone's node isn't connected.
func (p *zoneProxy) Explain(any) ref.Explanation {
	if n, ok := p.oldest(); ok {
		return ref.Explained(managerAt(p.cluster.System(), n, p.cfg.Name), nil)
	}
	return ref.Explanation{}
}

// oldest returns the node that takes the messages for the other zone.
func (p *zoneProxy) oldest() (membership.Node, bool) {
	v, _ := p.cluster.State().InZone(p.cfg.Zone)
	return v.Entrance(p.cfg.Role, 0)
}

// enter returns the entrance for one message, or nil. The caller decrements sending after it has sent the message.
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
		e.AtOnce = false // a channel never blocks
		return ref.Pass(crossing.Ref(p.cluster.System(), entrance.Target), e)
	}
	err = fmt.Errorf("singleton %q: no node of zone %q with the role %q is known", p.cfg.Name, p.cfg.Zone, p.cfg.Role)
	asker.Refuse(p.cluster.System(), p.self, e.Msg, e.From, actor.DropUnreachable, err)
	return nil, err
}
