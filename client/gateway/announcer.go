package gateway

import (
	"net/url"
	"path"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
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
	var addrs []string
	nodes := map[string]bool{}
	for _, ref := range m.Refs {
		nodes[ref.Location().Addr] = true
		if addr, ok := announcedBy(path.Base(ref.Path())); ok {
			addrs = append(addrs, addr)
		}
	}
	a.gateway.setNodes(nodes)
	if a.gateway.cfg.Advertise != "" {
		a.gateway.announce(addrs)
	}
}
