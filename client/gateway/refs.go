package gateway

import (
	"fmt"
	"path"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/streams/flow"
	"github.com/troupe-go/troupe/internal/wire"
)

// refs resolves the refs in a client's messages.
type refs struct{ *session }

// RefOf resolves a location in a client's message to a ref that works in the cluster. An actor of
// the client resolves to its proxy on this node (see [tunnel]). A ref that the client received from
// the cluster resolves to its original target. Any other location is resolved by this node's actor
// system.
func (r refs) RefOf(at actor.Location) actor.PID {
	if target, ok := core.TargetOfRef(at); ok {
		return r.gateway.refOf(target)
	}
	if r.self == (actor.Location{}) || at.Addr != r.self.Addr || at.UID != r.self.UID {
		return r.gateway.refOf(at)
	}
	pid, err := r.tunnel(string(at.Append(nil)), refIdleChecks)
	if err != nil {
		r.gateway.sys.Log().Warn().Str("client", r.addr).Err(err).Msg("a ref in a message of a client can't be resolved")
	}
	return pid
}

// refOf resolves a location sent by a client. For a stream endpoint on an unknown node, it
// substitutes this node's address, which yields a dead ref. Otherwise a client could have the ref
// echoed back to it, after which the gateway would trust the address and dial it.
func (g *Gateway) refOf(at actor.Location) actor.PID {
	if flow.IsEndpoint(at.Path) && !g.hostsStreams(at.Addr) {
		at.Addr, at.UID = g.sys.Addr(), g.sys.UID()
	}
	return g.sys.RefOf(at)
}

// sentBy returns the encoded location of sender, for a message to the client. If the message is an
// ask, it also permits the client to reply, regardless of Config.Allow. That is safe because an ask
// accepts only a single reply.
func (s *session) sentBy(sender actor.PID) string {
	at := sender.Location()
	text := string(at.Append(nil))
	if wire.IsAskPath(at.Path) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.askers.Add(text, struct{}{})
	}
	return text
}

// asked reports whether the encoded location at belongs to an ask that was recently sent to the
// client, so that the client may reply to it.
func (s *session) asked(at string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.askers.Contains(at)
}

// route returns the route to target t, or the zero route if this client isn't allowed to reach t.
func (s *session) route(t core.Target) route {
	if t.Kind == core.Ref && s.asked(t.Name) {
		at, _ := t.Location() // can't fail: sentBy encoded this location
		return toActor(s.gateway.sys.RefOf(at))
	}
	if t.IsEndpoint() {
		return s.gateway.routeToEndpoint(t)
	}
	return s.gateway.route(t)
}

func (g *Gateway) route(t core.Target) route {
	if r, ok := g.routes[core.Target{Kind: t.Kind, Name: t.Name}]; ok {
		return r
	}
	at, ok := t.Location()
	if t.Kind == core.Actor { // a wildcard path in Config.Allow may match
		at, ok = actor.Location{System: g.sys.Name(), Addr: g.sys.Addr(), UID: g.sys.UID(), Path: t.Name}, true
	}
	if !ok || !g.isNode(at.Addr) {
		return route{}
	}
	for _, find := range g.finders {
		if r, ok := find(at); ok {
			return r
		}
	}
	return route{}
}

// refusal returns the error that explains to a client why it may not reach target t.
func (g *Gateway) refusal(t core.Target) error {
	if at, ok := t.Location(); ok && !g.isNode(at.Addr) {
		return fmt.Errorf("%w: this gateway knows no other one at %q; start one there, and package receptionist on all nodes", codec.ErrDenied, at.Addr)
	}
	return fmt.Errorf("%w: clients may not reach it; the gateway's Config.Allow would have to name it", codec.ErrDenied)
}

// isNode reports whether addr is the address of a node that runs a gateway, even if that node is
// unreachable. The check prevents clients from making this node dial arbitrary addresses. It also
// accepts an empty addr, as found in virtual refs such as those of entities.
func (g *Gateway) isNode(addr string) bool {
	if addr == "" || addr == g.sys.Addr() {
		return true
	}
	return g.known().nodes[addr]
}

// matches reports whether the actor path at matches pattern, a path with optional wildcards as
// passed to [Actor].
func matches(pattern, at string) bool {
	ok, _ := path.Match(pattern, at) // Validate has checked the pattern
	return ok || pattern == at
}
