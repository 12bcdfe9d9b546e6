package receptionist

import (
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// receptionist is the default receptionist actor. The registrations are kept in the system's
// directory, on whose behalf this actor watches registered actors and notifies subscribers. It also
// translates messages such as [RegisterService] into calls of the directory.
type receptionist struct{ directory *directory.Directory }

// PreStart attaches the receptionist actor to the directory, the system's table of registered
// services.
func (r receptionist) PreStart(ctx *actor.Context) error {
	r.directory.Start(ctx)
	return nil
}

func (r receptionist) PostStop(*actor.Context) { r.directory.Stop() }

// Receive handles requests such as [RegisterService], and passes all other messages to the
// directory.
func (r receptionist) Receive(ctx *actor.Context) {
	d := r.directory
	var err error
	switch m := ctx.Message().(type) {
	case RegisterService:
		err = d.Register(directory.ParseText(m.Key), m.Ref)
	case DeregisterService:
		err = d.Deregister(directory.ParseText(m.Key), m.Ref)
	case SubscribeService:
		if m.Listing != nil {
			d.Listen(directory.ParseText(m.Key), m.Subscriber, func(f directory.Found) any { return m.Listing(foundOf(f)) })
		}
	case UnsubscribeService:
		d.Unlisten(directory.ParseText(m.Key), m.Subscriber)
	case FindService:
		ctx.Reply(foundOf(d.Lookup(directory.ParseText(m.Key))))
	case ListKeys:
		var page []Registration
		for _, key := range m.Page(d.Keys()) {
			page = append(page, Registration{strings.TrimPrefix(key, m.Prefix), d.Everywhere(directory.ParseText(key))})
		}
		ctx.Reply(page)
	case SendService:
		if m.All {
			d.Broadcast(directory.ParseText(m.Key), access.Turn(ctx).Carry(m.Message), ref.PeekSender(ctx))
		} else {
			access.Turn(ctx).Release()
			d.Send(directory.ParseText(m.Key), access.Turn(ctx).Carry(m.Message), ref.PeekSender(ctx))
		}
	default:
		if !d.Receive(ctx) {
			ctx.Unhandled()
		}
	}
	if err != nil {
		ctx.Log().Error().Err(err).Msg("a registration was refused")
	}
}

func foundOf(f directory.Found) Found {
	found := Found{Refs: f.Refs, Unreachable: f.Unreachable}
	for _, z := range f.Zones {
		found.Zones = append(found.Zones, Zone[actor.PID](z))
	}
	return found
}
