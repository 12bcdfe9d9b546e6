package gateway

import (
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// contact is the placeholder message type of the gateways' service key. No such message is ever
// sent.
type contact struct{}

// gateways is the service key under which every gateway in the cluster registers its announcer
// actor.
const gateways = receptionist.ServiceKey[contact]("troupe client gateways")

// announcer is the actor that registers a gateway with the receptionist and discovers the other
// gateways. Its name contains the gateway's advertised address, if any, so that other gateways can
// read the address from its ref.
type announcer struct{ gateway *Gateway }

const announcerPrefix = "client-gateway-"

// announcerName returns the actor name that encodes the advertised address addr. If addr is empty,
// it returns "", so that the announcer is anonymous and the gateway isn't announced to clients.
func announcerName(addr string) string {
	if addr == "" {
		return ""
	}
	return announcerPrefix + url.PathEscape(addr)
}

func announcedBy(name string) (addr string, ok bool) {
	escaped, ok := strings.CutPrefix(name, announcerPrefix)
	addr, err := url.PathUnescape(escaped)
	return addr, ok && err == nil
}

func (a *announcer) PreStart(ctx *actor.Context) error {
	if err := gateways.Register(ctx.System(), actor.Self[contact](ctx)); err != nil {
		return err
	}
	return gateways.Subscribe(ctx.System(), ctx.Self())
}

func (a *announcer) Receive(ctx *actor.Context) {
	m, ok := ctx.Message().(receptionist.Listing[contact])
	if !ok {
		ctx.Unhandled()
		return
	}
	g := a.gateway
	if len(g.known().nodes) > 1 && component.IsOutsideCluster(g.sys) {
		// A former member loses sight of the other gateways just when its clients need them.
		return
	}
	// Unreachable gateways count too, because this node may be the one that is cut off. Refs lists
	// only this node's zone, whereas Unreachable covers all zones. In a cluster with zones, a gateway
	// must therefore have been known before.
	unreachable := slices.DeleteFunc(slices.Clone(m.Unreachable), func(ref actor.Ref[contact]) bool {
		return m.Zones != nil && !g.isNode(ref.Location().Addr)
	})
	list := &gatewayList{nodes: map[string]bool{}}
	for _, ref := range slices.Concat(m.Refs, unreachable) {
		list.nodes[ref.Location().Addr] = true
	}
	if g.cfg.Advertise != "" {
		list.frame = core.Announcement(advertised(m.Refs), advertised(unreachable))
	}
	g.setKnown(list)
}

// advertised returns the addresses that the gateways of the given announcers advertise.
func advertised(announcers []actor.Ref[contact]) (addrs []string) {
	for _, ref := range announcers {
		if addr, ok := announcedBy(path.Base(ref.Path())); ok {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// gatewayList is what a gateway knows about the gateways of its cluster, including itself. It is
// replaced as a whole, and never modified.
type gatewayList struct {
	nodes map[string]bool // the addresses of the nodes that run a gateway
	frame core.Frame      // announces the advertised addresses; its Text is empty if there are none
}

// announce tells the client the addresses of all gateways, unless it already has the current list.
func (s *session) announce() {
	// Without the lock, an older list could overtake a newer one, and the client would keep it.
	s.announcing.Lock()
	defer s.announcing.Unlock()
	list := s.gateway.known()
	if list == s.announced || list.frame.Text == "" {
		return
	}
	// A client replaces the addresses that it has learnt. A gateway that can't have heard of the
	// others yet would erase them, so it waits for a later heartbeat.
	if len(list.nodes) == 1 && !s.gateway.hasHeardFromCluster() {
		return
	}
	s.announced = list
	s.send(list.frame)
}

// hasHeardFromCluster reports whether the node is a member, and has received the registrations of
// the other members. It returns true for a system without a cluster.
func (g *Gateway) hasHeardFromCluster() bool {
	d, err := directory.Of(g.sys)
	return err == nil && d.WhyStarting() == nil && !component.IsOutsideCluster(g.sys)
}
