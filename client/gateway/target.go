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
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/sharding"
)

// Target is an entry of [Config.Allow]. It grants clients access to an actor, singleton, entity
// type, service or topic.
type Target struct {
	at   core.Target // kind and name of the target; its entity ID is always empty
	open func(sys *actor.System) (route, error)
}

// route holds the operations that clients may perform on one target. The zero value permits
// nothing.
type route struct {
	// destination receives the clients' messages. It is nil if clients can't send to the target.
	destination
	// entity returns the destination for an entity's id. It is set, instead of destination, if the
	// target is an entity type.
	entity func(id string) destination
	// find returns the route to the actor at the given location, and reports whether this target
	// grants access to that actor. It is nil for targets that can't be addressed by ref, such as
	// topics.
	find func(at actor.Location) (route, bool)
	// subscribe subscribes the actor who to the target's topic until that actor stops. It is nil if
	// clients can't subscribe to the target.
	subscribe func(who actor.PID) error
	// actor is the actor that clients may watch. It is zero if the target can't be watched.
	actor actor.PID
	// silent is set if the target never replies, as with a topic. Asks to it are refused.
	silent bool
	// helper is an optional actor that supports the route, such as the listener that tracks a
	// service's actors. It is stopped when the gateway closes.
	helper actor.PID
}

// destination is the part of a route that delivers messages.
type destination interface {
	// send delivers a client's message.
	send(m envelope) error
	// couldBlock reports whether sending msg could block the calling goroutine, as a full mailbox
	// may. It sends nothing. mayWait answers the same question for a single ref.
	couldBlock(msg any, mayWait func(to actor.PID) bool) bool
}

// envelope is a decoded message from a client, together with its sender and delivery options.
type envelope struct {
	msg     any
	from    actor.PID
	carried wire.Carried
	// mayBlock is set if the session can hold the message and retry when the target applies
	// backpressure; see backpressureError.
	mayBlock bool
}

// Parts implements forward.Message.
func (m envelope) Parts() (any, actor.PID) { return m.msg, m.from }

// Actor allows clients to send to and watch the actor at path on this node, such as "/user/api". A
// * matches any single name, as in "/user/session/*". A client can also reach an actor with a
// matching path on another node, through a ref that it has received in a message.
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

// Clients allows a client to send to and watch the actors of other clients, using refs that it has
// received in messages. The messages are relayed through the cluster.
func Clients() Target { return Actor(core.ProxyRoot + "*") }

// toActor returns a route that lets clients both send to pid and watch it.
func toActor(pid actor.PID) route {
	r := routeTo(pid)
	r.actor = pid
	return r
}

// Singleton allows clients to send to ref, which they address by name. ref is normally the result
// of singleton.Start, but any other ref works too, such as a router's.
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
		root := strings.TrimSuffix(s.Ref("any").Path(), "any") // path prefix of all refs to these entities
		return route{
			entity: func(id string) destination { return toRef[M]{s.Ref(id)} },
			find: func(at actor.Location) (route, bool) {
				if at.Addr != "" || !strings.HasPrefix(at.Path, root) {
					return route{}, false
				}
				return routeTo(actor.Narrow[M](sys.RefOf(at))), true
			},
		}, nil
	}}
}

// Service allows clients to send to the actors registered under key. Messages are distributed among
// them round-robin.
func Service[M any](key receptionist.ServiceKey[M]) Target {
	return Target{core.Target{Kind: core.Service, Name: string(key)}, func(sys *actor.System) (route, error) {
		p := newProviders[M](sys)
		helper, err := access.Spawner(sys).Spawn("", func() actor.Actor { return &listener[M]{key, p} })
		return route{destination: p, find: p.find, helper: helper}, err
	}}
}

// Publish lets clients publish to a topic.
func Publish[M any](topic pubsub.Topic[M]) Target {
	return Target{core.Target{Kind: core.Publication, Name: string(topic)}, func(sys *actor.System) (route, error) {
		return route{destination: toTopic[M]{sys, topic}, silent: true}, nil
	}}
}

// Subscribe lets clients subscribe to a topic.
func Subscribe[M any](topic pubsub.Topic[M]) Target {
	return Target{core.Target{Kind: core.Subscription, Name: string(topic)}, func(sys *actor.System) (route, error) {
		subscribe := func(who actor.PID) error { return topic.Subscribe(sys, actor.Narrow[M](who)) }
		return subscriptionRoute(sys, subscribe)
	}}
}

// subscriptionRoute returns the route that subscribes the proxies of clients to a topic. It marks
// them as proxies, so that a publisher is told if its message can't be encoded for them.
func subscriptionRoute(sys *actor.System, subscribe func(proxy actor.PID) error) (route, error) {
	d, err := directory.Of(sys)
	return route{subscribe: func(proxy actor.PID) error {
		defer d.MarkProxy(proxy)
		return subscribe(proxy)
	}}, err
}

// toTopic is the destination that publishes to a topic.
type toTopic[M any] struct {
	sys   *actor.System
	topic pubsub.Topic[M]
}

// couldBlock returns true, because a publication waits for any subscriber that is full.
func (toTopic[M]) couldBlock(any, func(actor.PID) bool) bool { return true }

func (d toTopic[M]) send(m envelope) error {
	msg, err := narrow[M](m.msg)
	if err != nil {
		return err
	}
	return d.topic.PublishContext(&handle.CarryingContext{Context: context.Background(), Carried: m.carried}, d.sys, msg)
}

func routeTo[M any](ref actor.Ref[M]) route { return route{destination: toRef[M]{ref}} }

// toRef is the destination that sends to one ref. It is as small as a pointer, so storing it in a
// route allocates nothing.
type toRef[M any] struct{ ref actor.Ref[M] }

func (d toRef[M]) couldBlock(msg any, mayWait func(actor.PID) bool) bool {
	_, accepted := msg.(M) // send refuses other types at once
	return accepted && mayWait(d.ref.PID())
}

func (d toRef[M]) send(m envelope) error {
	msg, err := narrow[M](m.msg)
	if err != nil {
		return err
	}
	if !m.mayBlock {
		return d.ref.PID().TellFrom(m.carried.On(msg), m.from)
	}
	retry, err := access.Direct.TellOrRetry(d.ref.PID(), m.carried.On(msg), m.from, false)
	if retry != nil {
		return backpressureError{retry}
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

// providers distributes clients' messages among the actors that are registered under one service
// key.
type providers[M any] struct {
	sys        *actor.System
	listing    atomic.Pointer[receptionist.Listing[M]] // registered actors; nil until the first listing
	roundRobin atomic.Uint64

	waiting *forward.Queue[envelope] // buffers messages until the receptionist's first listing
}

// maxWaiting is how many messages for a service may be buffered until the receptionist first lists
// the service's actors.
const maxWaiting = 1000

var (
	errNoProvider   = errors.New("no actor offers this service at the moment")
	errNotListedYet = errors.New("the actors that offer this service are not known yet")
)

func newProviders[M any](sys *actor.System) *providers[M] {
	gauges := &forward.Gauges{}
	return &providers[M]{sys: sys, waiting: forward.New(forward.Config[envelope]{
		System: sys, Max: maxWaiting, Gauges: gauges, Stall: gauges.Stall(sys),
		// The session reports the dead letter.
		Drop: func(envelope, actor.DropReason) error { return notSent{errNotListedYet} },
	})}
}

// couldBlock considers only the next provider, because forward diverts a message only to providers
// whose mailboxes have free capacity.
func (p *providers[M]) couldBlock(msg any, mayWait func(actor.PID) bool) bool {
	_, accepted := msg.(M) // send refuses other types at once
	return accepted && mayWait(p.next())
}

func (p *providers[M]) send(m envelope) error {
	if _, err := narrow[M](m.msg); err != nil {
		return err
	}
	retry, err := p.waiting.Send(m, m.mayBlock)
	if retry != nil {
		return backpressureError{retry}
	}
	return err
}

// next returns the actor whose turn is next, or zero if there is none.
func (p *providers[M]) next() actor.PID {
	l := p.listing.Load()
	if l == nil || len(l.Refs) == 0 {
		return actor.PID{}
	}
	return l.Refs[(p.roundRobin.Load()+1)%uint64(len(l.Refs))].PID()
}

// forward sends m to the service's next actor in round-robin order. If that actor applies
// backpressure, forward tries the others, or returns a latch to wait for before retrying. queued
// indicates that m was buffered in p.waiting.
func (p *providers[M]) forward(m envelope, queued bool) (retry *actor.Latch, err error) {
	refs := p.listing.Load().Refs
	if len(refs) == 0 {
		if queued {
			ref.Refuse(p.sys, actor.PID{}, m.msg, m.from, actor.DropNoRecipient, notSent{errNoProvider})
		}
		return nil, notSent{errNoProvider}
	}
	e := ref.Envelope{Msg: m.carried.On(m.msg), From: m.from, MayBlock: m.mayBlock || queued}
	first := int(p.roundRobin.Add(1) % uint64(len(refs)))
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

// set replaces the list of the service's actors. The first call also forwards the messages that
// were buffered until then.
func (p *providers[M]) set(l receptionist.Listing[M]) {
	if first := p.listing.Swap(&l) == nil; first {
		p.waiting.Open(p.forward)
	}
}

// find returns the route to the service's actor at the given location. An actor on an unreachable
// node gets no turn, but a client that has its ref may keep using it, as a node would.
func (p *providers[M]) find(at actor.Location) (route, bool) {
	l := p.listing.Load()
	if l == nil {
		return route{}, false
	}
	for _, refs := range [...][]actor.Ref[M]{l.Refs, l.Unreachable} {
		for _, ref := range refs {
			if ref.Location() == at {
				return routeTo(ref), true
			}
		}
	}
	return route{}, false
}

// listener is the actor that subscribes to a service key at the receptionist, and updates providers
// with each new listing.
type listener[M any] struct {
	key       receptionist.ServiceKey[M]
	providers *providers[M]
}

func (l *listener[M]) PreStart(ctx *actor.Context) error {
	return l.key.Subscribe(ctx.System(), ctx.Self())
}

func (l *listener[M]) Receive(ctx *actor.Context) {
	if m, ok := ctx.Message().(receptionist.Listing[M]); ok {
		l.providers.set(m)
		return
	}
	ctx.Unhandled()
}

// PostStop drops the messages that still wait for a listing.
func (l *listener[M]) PostStop(*actor.Context) {
	if l.providers.listing.Load() == nil {
		l.providers.set(receptionist.Listing[M]{})
	}
}
