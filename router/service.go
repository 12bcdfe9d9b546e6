package router

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// Service is a [Source] of the actors that are registered with the receptionist under a service
// key. System and Key are required. With the option [PreferLocal], the router uses the actors on
// its own node as long as there are any.
type Service[M any] struct {
	// System is the actor system in whose receptionist the key is looked up.
	System *actor.System
	// Key is the service key under which the routees are registered.
	Key receptionist.ServiceKey[M]
	// AllZones makes the router use the actors of all zones equally. Default: actors in other zones
	// are used only while this node's zone has none.
	AllZones bool
}

// Follow calls publish with the actors that are registered under the service key, first with the
// current list and then after each change. It returns a function that cancels the subscription.
func (s Service[M]) Follow(publish func([]actor.PID)) (func(), error) {
	if s.System == nil {
		return nil, errors.New("Service.System is nil: give the system whose receptionist knows the key")
	}
	pid, err := access.Spawner(s.System).Spawn("", func() actor.Actor { return &follower[M]{s, publish} })
	if err != nil {
		return nil, err
	}
	return func() { s.System.StopActor(pid) }, nil
}

// delayCause returns the reason why the receptionist hasn't listed the actors yet, or nil if none
// is known.
func (s Service[M]) delayCause() error {
	if s.System == nil {
		return nil // Follow has failed
	}
	d, err := directory.Of(s.System)
	if err != nil {
		return err
	}
	return d.WhyStarting()
}

// replicated reports whether the receptionist lists the actors of other nodes.
func (s Service[M]) replicated() bool {
	if s.System == nil {
		return false
	}
	d, err := directory.Of(s.System)
	return err == nil && d.Replicated()
}

// follower is the actor that subscribes to a service key, and passes each list of registered actors
// to the router.
type follower[M any] struct {
	Service[M]
	publish func([]actor.PID)
}

func (f *follower[M]) PreStart(ctx *actor.Context) error {
	return f.Key.Subscribe(f.System, ctx.Self())
}

func (f *follower[M]) Receive(ctx *actor.Context) {
	l, ok := ctx.Message().(receptionist.Listing[M])
	if !ok {
		ctx.Unhandled()
		return
	}
	refs := l.Refs
	if f.AllZones && len(l.Zones) > 0 {
		refs = nil
		for _, z := range l.Zones {
			refs = append(refs, z.Refs...)
		}
	}
	f.publish(RefsOf(refs...))
}
