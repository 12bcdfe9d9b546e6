package gateway

import (
	"net/url"
	"path"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
)

// contact is the type of messages that announcers take: none.
type contact struct{}

// gateways are the announcers of all gateways in the cluster.
const gateways = receptionist.ServiceKey[contact]("troupe client gateways")

// announcer makes a gateway known to the others, and learns of them. Its name contains the
// address for clients, if there is one, so others can read it from the ref.
type announcer struct{ gateway *Gateway }

const announcerPrefix = "client-gateway-"

// announcerName returns an empty name for a gateway that clients don't hear of.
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
