package gateway

import (
	"fmt"
	"path"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/local/flow"
	"github.com/troupe-go/troupe/internal/wire"
)

// refs resolves the refs in a client's messages.
type refs struct{ *session }

// RefOf returns a ref by which the cluster reaches an actor of the client, or what a ref that the
// client was given leads to. All other refs are those of this node's system.
func (r refs) RefOf(at actor.Location) actor.PID {
	if target, ok := core.TargetOfRef(at); ok {
		return r.gateway.refOf(target)
	}
	if r.self == (actor.Location{}) || at.Addr != r.self.Addr || at.UID != r.self.UID {
		return r.gateway.refOf(at)
	}
	pid, err := r.tunnel(string(at.Append(nil)), refIdleChecks)
	if err != nil {
		r.gateway.sys.Log().Warn().Str("client", r.addr).Err(err).Msg("a ref in a message of a client leads nowhere")
	}
	return pid
}

// refOf resolves a location that a client has sent. An endpoint on an unknown node leads nowhere: if the
// ref came back to the client, the gateway would trust its address.
func (g *Gateway) refOf(at actor.Location) actor.PID {
	if flow.IsEndpoint(at.Path) && !g.hostsStreams(at.Addr) {
		at.Addr, at.UID = g.sys.Addr(), g.sys.UID()
	}
	return g.sys.RefOf(at)
}

// sentBy returns the location of a sender in bytes. If the sender asks, the session notes that the
// client may answer, whatever Config.Allow says: an ask takes one answer and nothing else.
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

// asked reports whether an ask at a location waits for the client's answer.
func (s *session) asked(at string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.askers.Contains(at)
}

// route returns the way to a target. It is empty if the client may not reach the target.
func (s *session) route(t core.Target) route {
	if t.Kind == core.Ref && s.asked(t.Name) {
		at, _ := t.Location() // it was one when it was noted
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
	if t.Kind == core.Actor { // a pattern may allow it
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

// refusal returns why clients may not reach a target.
func (g *Gateway) refusal(t core.Target) error {
	if at, ok := t.Location(); ok && !g.isNode(at.Addr) {
		return fmt.Errorf("%w: this gateway knows no other one at %q; start one there, and package receptionist on all nodes", codec.ErrDenied, at.Addr)
	}
	return fmt.Errorf("%w: clients may not reach it; the gateway's Config.Allow would have to name it", codec.ErrDenied)
}

// isNode reports whether an address is a node with a gateway. A client must not make this node
// dial any other address. Virtual refs, such as those to entities, have no address.
func (g *Gateway) isNode(addr string) bool {
	if addr == "" || addr == g.sys.Addr() {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.nodes[addr]
}

// matches reports whether a pattern of Actor stands for a path.
func matches(pattern, at string) bool {
	ok, _ := path.Match(pattern, at) // Validate has checked the pattern
	return ok || pattern == at
}
