package sharding

import (
	"cmp"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// ByID returns a ref that calls extract on each message, and forwards the message to the entity
// with the resulting id. The original sender is preserved, so replies go directly to it. A message
// becomes a dead letter if its id is invalid or extract panics. The ref works on this node only.
func (s *Sharding[M]) ByID(extract func(msg M) (id string)) actor.Ref[M] {
	return actor.Narrow[M](s.engine.byID(isMessage[M], func(msg any) string { return extract(msg.(M)) }))
}

func (e *engine) byID(accepts func(msg any) bool, id func(msg any) string) actor.PID {
	return ref.New(e.sys, "/sharding-by-id/"+e.name, &extractor{e, accepts, id})
}

// extractor implements the ref that [Sharding.ByID] returns. It forwards each message to the entity
// whose id the message contains.
type extractor struct {
	*engine
	accepts func(msg any) bool
	id      func(msg any) string // returns the entity id in msg; call only if accepts(msg)
}

func (x *extractor) Send(e ref.Envelope) (*actor.Latch, error) {
	return host.Retry(x.send(e.Plain(), host.MessageFor("", e)))
}

func (x *extractor) Traits() ref.Traits { return ref.Traits{Locator: x, ByMessage: true} }

// LocalActor returns the ref of the entity to which msg is addressed, or zero. Package actor uses
// it to detect cycles of asks, and to count the askers of each entity.
func (x *extractor) LocalActor(msg any) actor.PID {
	if x.accepts(msg) {
		if id, err := x.extract(msg); err == nil {
			return x.host.Ref(id)
		}
	}
	return actor.PID{}
}

func (x *extractor) send(msg any, h host.Message) error {
	if !x.accepts(msg) {
		x.sys.Drop(x.region, msg, h.From, actor.DropRefused)
		return fmt.Errorf("sharding %q: %T is no message of its entities", x.name, msg)
	}
	var err error
	if h.ID, err = x.extract(msg); err != nil {
		ref.Refuse(x.sys, x.region, msg, h.From, actor.DropRefused, err)
		return err
	}
	return x.host.Send(h)
}

func (x *extractor) extract(msg any) (_ string, err error) {
	defer contain.Panic(func(p *actor.PanicError) {
		err = fmt.Errorf("sharding %q: the function of ByID panics on a %T: %v", x.name, msg, p.Value)
	})
	return x.id(msg), nil
}

// Explain helps to diagnose an ask that timed out. It returns the entity to which msg is addressed,
// and any problem that affects all entities: a missing coordinator or a failing store.
func (x *extractor) Explain(msg any) ref.Explanation {
	return ref.Explained(x.LocalActor(msg), cmp.Or(x.registration.load().missing(x.name), x.host.StoreErr()))
}
