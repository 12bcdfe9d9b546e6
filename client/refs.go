package client

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// refs resolves the refs in messages from the cluster. It interns them while they are in use, so
// that two refs to the same actor compare equal.
type refs struct {
	sys       *actor.System
	connector actor.PID
	out       *sendQueue
	all       concurrent.WeakMap[actor.Location, actorRef]
}

// RefOf returns a ref through which the client can reach the actor at the cluster location at.
func (r *refs) RefOf(at actor.Location) actor.PID {
	if at == (actor.Location{}) {
		return actor.PID{}
	}
	if own, ok := core.ProxyOf(at.Path); ok && own.UID == r.sys.UID() && own.Addr == r.sys.Addr() {
		return r.sys.RefOf(own) // the cluster has sent back a ref to an actor of this process
	}
	return r.all.GetOrMake(at, func() *actorRef {
		to := &actorRef{remoteRef{out: r.out, target: core.RefTo(at)}, r.connector}
		to.pid = ref.New(r.sys, core.RefPath(at), to)
		return to
	}).pid
}

// sender decodes the location of a message's sender and returns a ref to it. It returns the zero
// PID if the location is empty or invalid.
func (r *refs) sender(location string) actor.PID {
	var at actor.Location
	if _, err := at.Decode([]byte(location)); err != nil {
		return actor.PID{}
	}
	return r.RefOf(at)
}
