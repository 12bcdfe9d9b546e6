package client

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/base/intern"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// refs resolves the refs in messages from the cluster. Refs to the same actor are equal, as long
// as one of them is in use.
type refs struct {
	sys       *actor.System
	connector actor.PID
	out       *sendQueue
	all       intern.Map[actor.Location, actorRef]
}

// RefOf returns the ref by which the client reaches what has a location in the cluster.
func (r *refs) RefOf(at actor.Location) actor.PID {
	if at == (actor.Location{}) {
		return actor.PID{}
	}
	if own, ok := core.ProxyOf(at.Path); ok && own.UID == r.sys.UID() && own.Addr == r.sys.Addr() {
		return r.sys.RefOf(own) // an actor of this process, whose ref comes back
	}
	return r.all.GetOrMake(at, func() *actorRef {
		to := &actorRef{remoteRef{out: r.out, target: core.RefTo(at)}, r.connector}
		to.pid = ref.New(r.sys, core.RefPath(at), to)
		return to
	}).pid
}

// sender returns the ref to the sender of a message, from its location in bytes; or no ref if
// there is no sender.
func (r *refs) sender(location string) actor.PID {
	var at actor.Location
	if _, err := at.Decode([]byte(location)); err != nil {
		return actor.PID{}
	}
	return r.RefOf(at)
}
