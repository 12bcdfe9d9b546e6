package gateway

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/base/carry"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/ref"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/sharding"
)

// Target is something that clients may reach: an entry of Config.Allow.
type Target struct {
	at   core.Target // without the id of an entity
	open func(sys *actor.System) (route, error)
}

// route is the way to a target.
type route struct {
	// send sends a message to the target. nil: it takes no messages.
	send func(m envelope) error
	// find returns the route to a ref, if this target allows its actor.
	// nil: the target includes no refs.
	find func(at actor.Location) (route, bool)
	// subscribe makes an actor hear the target until it stops. nil: clients can't hear it.
	subscribe func(who actor.PID) error
	// actor is the actor that clients may watch; zero: none.
	actor actor.PID
	// silent targets never answer.
	silent bool
	// helper is an actor that ends with the gateway.
	helper actor.PID
}

// envelope is a message of a client on its way to a target.
type envelope struct {
	id      string // of the entity, if the target is a type of entities
	msg     any
	from    actor.PID
	carried wire.Carried
	// mayBlock says that the session keeps the message while the way to the target is full; see wayFull.
	mayBlock bool
}

// Parts implements forward.Message.
func (m envelope) Parts() (any, actor.PID) { return m.msg, m.from }

// Actor lets clients send to the actor at a path of this node, such as "/user/api", and watch
// it. A * stands for any name: "/user/session/*". If a message to a client contains a ref to an
// actor with such a path, it may live on another node, too.
func Actor(path string) Target {
	return Target{core.Target{Kind: core.Actor, Name: path}, func(sys *actor.System) (route, error) {
		r := route{}
		if !strings.Contains(path, "*") {
			r = toActor(sys.RefAt("", path))
		}
		r.find = func(at actor.Location) (route, bool) {
			if !matches(path, at.Path) {
				return route{}, false
			}
			return toActor(sys.RefOf(at)), true
		}
		return r, nil
	}}
}

// Clients lets clients send to actors of other clients to which they were given refs, and watch
// them. The messages travel through the cluster.
func Clients() Target { return Actor(core.ProxyRoot + "*") }

// toActor returns the way to an actor that clients may watch.
func toActor(pid actor.PID) route {
	r := routeTo(pid)
	r.actor = pid
	return r
}

// Singleton lets clients send to a singleton, by the ref that singleton.Start has returned.
// The name is the one that clients use. Any other ref works too, such as a router's.
func Singleton[M any](name string, ref actor.Ref[M]) Target {
	return Target{core.Target{Kind: core.Singleton, Name: name}, func(*actor.System) (route, error) {
		r := routeTo(ref)
		r.find = func(at actor.Location) (route, bool) { return routeTo(ref), at.Path == ref.Path() }
		return r, nil
	}}
}

// Entities lets clients send to all entities of a type.
func Entities[M any](s *sharding.Sharding[M]) Target {
	return Target{core.Target{Kind: core.Entity, Name: s.Name()}, func(sys *actor.System) (route, error) {
		root := strings.TrimSuffix(s.Ref("any").Path(), "any") // of all refs to these entities
		return route{
			send: func(m envelope) error { return send(s.Ref(m.id), m) },
			find: func(at actor.Location) (route, bool) {
				if at.Addr != "" || !strings.HasPrefix(at.Path, root) {
					return route{}, false
				}
				return routeTo(actor.Narrow[M](sys.RefOf(at))), true
			},
		}, nil
	}}
}

// Service lets clients send to the actors that are registered under a key. They take turns.
func Service[M any](key receptionist.ServiceKey[M]) Target {
	return Target{core.Target{Kind: core.Service, Name: string(key)}, func(sys *actor.System) (route, error) {
		p := newProviders[M](sys)
		helper, err := sys.Internal().Spawn("", func() actor.Actor { return &listener[M]{key, p} })
		return route{send: p.send, find: p.find, helper: helper}, err
	}}
}

// Publish lets clients publish to a topic.
func Publish[M any](topic pubsub.Topic[M]) Target {
	return Target{core.Target{Kind: core.Publication, Name: string(topic)}, func(sys *actor.System) (route, error) {
		publish := func(m envelope) error {
			msg, err := narrow[M](m.msg)
			if err != nil {
				return err
			}
			return topic.PublishContext(&carry.Context{Context: context.Background(), Carried: m.carried}, sys, msg)
		}
		return route{send: publish, silent: true}, nil
	}}
}

// Subscribe lets clients subscribe to a topic.
func Subscribe[M any](topic pubsub.Topic[M]) Target {
	return Target{core.Target{Kind: core.Subscription, Name: string(topic)}, func(sys *actor.System) (route, error) {
		return route{subscribe: func(who actor.PID) error { return topic.Subscribe(sys, actor.Narrow[M](who)) }}, nil
	}}
}

func routeTo[M any](ref actor.Ref[M]) route {
	return route{send: func(m envelope) error { return send(ref, m) }}
}

func send[M any](to actor.Ref[M], m envelope) error {
	msg, err := narrow[M](m.msg)
	if err != nil {
		return err
	}
	if !m.mayBlock {
		return to.PID().TellFrom(m.carried.On(msg), m.from)
	}
	retry, err := actor.TellOrRetry(to.PID(), m.carried.On(msg), m.from, false)
	if retry != nil {
		return wayFull{retry}
	}
	return err
}

func narrow[M any](msg any) (M, error) {
	m, ok := msg.(M)
	if !ok {
		return m, notSent{fmt.Errorf("it takes %v, and not %T", reflect.TypeFor[M](), msg)}
	}
	return m, nil
}

// providers are the actors registered under a key.
type providers[M any] struct {
	sys  *actor.System
	refs atomic.Pointer[[]actor.Ref[M]] // nil until the first listing
	turn atomic.Uint64

	waiting *forward.Queue[envelope] // for the first listing
}

// maxWaiting is how many messages may wait for the first listing of a service.
const maxWaiting = 1000

var (
	errNoProvider   = errors.New("no actor offers this service at the moment")
	errNotListedYet = errors.New("the actors that offer this service are not known yet")
)

func newProviders[M any](sys *actor.System) *providers[M] {
	gauges := &forward.Gauges{}
	return &providers[M]{sys: sys, waiting: forward.New(forward.Config[envelope]{
		System: sys, Max: maxWaiting, Gauges: gauges, Stall: gauges.Stall(sys),
		Drop: func(envelope, actor.DropReason) error { return notSent{errNotListedYet} }, // the session counts the message
	})}
}

func (p *providers[M]) send(m envelope) error {
	if _, err := narrow[M](m.msg); err != nil {
		return err
	}
	retry, err := p.waiting.Send(m, m.mayBlock)
	if retry != nil {
		return wayFull{retry}
	}
	return err
}

// forward is the target of the waiting messages.
func (p *providers[M]) forward(m envelope, queued bool) (retry *actor.Latch, err error) {
	refs := *p.refs.Load()
	if len(refs) == 0 {
		if queued {
			asker.Refuse(p.sys, actor.PID{}, m.msg, m.from, actor.DropNoRecipient, notSent{errNoProvider})
		}
		return nil, notSent{errNoProvider}
	}
	e := ref.Envelope{Msg: m.carried.On(m.msg), From: m.from, MayBlock: m.mayBlock || queued}
	first := int(p.turn.Add(1) % uint64(len(refs)))
	retry, err = ref.Pass(refs[first].PID(), e)
	if retry == nil {
		return nil, err
	}
	runtime := access.System(p.sys)
	other := func(i int) actor.PID { return refs[(first+1+i)%len(refs)].PID() }
	return ref.Choice{
		Count:   len(refs) - 1,
		IsReady: func(i int) bool { return runtime.Refs.IsReady(other(i)) },
		Send:    func(i int) (*actor.Latch, error) { return ref.Pass(other(i), e) },
	}.SpillOrWait(p.sys.Clock(), retry)
}

// set replaces the providers, and passes on the messages that waited for them.
func (p *providers[M]) set(refs []actor.Ref[M]) {
	if first := p.refs.Swap(&refs) == nil; first {
		p.waiting.Open(p.forward)
	}
}

func (p *providers[M]) find(at actor.Location) (route, bool) {
	if refs := p.refs.Load(); refs != nil {
		for _, ref := range *refs {
			if ref.Location() == at {
				return routeTo(ref), true
			}
		}
	}
	return route{}, false
}

// listener keeps the providers up to date.
type listener[M any] struct {
	key       receptionist.ServiceKey[M]
	providers *providers[M]
}

func (l *listener[M]) PreStart(ctx *actor.Context) error {
	return l.key.Subscribe(ctx.System(), ctx.Self())
}

func (l *listener[M]) Receive(ctx *actor.Context) {
	if m, ok := ctx.Message().(receptionist.Listing[M]); ok {
		l.providers.set(m.Refs)
		return
	}
	ctx.Unhandled()
}

// PostStop drops the messages that still wait for a listing.
func (l *listener[M]) PostStop(*actor.Context) {
	if l.providers.refs.Load() == nil {
		l.providers.set(nil)
	}
}
