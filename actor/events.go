package actor

import (
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/actors/handle"
)

// eventStream holds a system's subscriptions, for [Subscribe] and [System.Publish].
type eventStream struct {
	process             // ref with which the stream watches its subscribers
	any     atomic.Bool // whether there has ever been a subscription

	mu     sync.Mutex // guards the subscription tables (the fields topics, broad and wants)
	topics map[reflect.Type]*topic
	broad  []reflect.Type // subscribed types that are interfaces, oldest first
	wants  map[*process][]*topic
}

// topic holds the subscribers of one type, in the order in which they subscribed.
// Publishers read the list without the lock. Subscribing only appends to it, and it is
// replaced by a shorter copy when more than half of the subscribers have left.
type topic struct {
	typ     reflect.Type
	members map[*process]*subscription
	list    []*subscription
}

type subscription struct {
	who  *process
	over atomic.Bool
}

// Subscribe subscribes who to every event of type E that is published in the system. If E is an
// interface, that includes all events that implement it. Each event is delivered once, even if
// several subscriptions match. The subscription lasts until [Unsubscribe] is called or the actor
// stops. If who is nil or the zero ref, Subscribe returns [ErrNoRecipient].
func Subscribe[E any](s *System, who Addressable) error {
	p := processOf(who)
	if p == nil {
		return fmt.Errorf("subscribe to %v: %w", reflect.TypeFor[E](), ErrNoRecipient)
	}
	s.events.subscribe(reflect.TypeFor[E](), p)
	switch p.t.(type) {
	case *cell, *adapter:
		p.t.signal(signal{kind: signalWatch, from: &s.events.process, as: p})
	}
	return nil
}

// Unsubscribe ends a subscription made with [Subscribe]. It does nothing if who is nil or
// the zero ref.
func Unsubscribe[E any](s *System, who Addressable) {
	if p := processOf(who); p != nil {
		s.events.unsubscribe(reflect.TypeFor[E](), p)
	}
}

// Publish sends ev to the subscribers of its type, and of interfaces that it implements,
// in this system.
func (s *System) Publish(ev any) {
	if s.observer != nil {
		s.act(activity{Kind: handle.ActivityPublished, Message: ev})
	}
	if ev == nil || !s.events.any.Load() {
		return
	}
	first, more := s.events.matching(reflect.TypeOf(ev))
	for _, sub := range first {
		s.events.send(sub, ev)
	}
	if len(more) == 0 {
		return
	}
	told := make(map[*process]bool, len(first))
	for _, sub := range first {
		told[sub.who] = true
	}
	for _, subs := range more {
		for _, sub := range subs {
			if !told[sub.who] {
				told[sub.who] = true
				s.events.send(sub, ev)
			}
		}
	}
}

func (e *eventStream) send(sub *subscription, ev any) {
	if sub.over.Load() {
		return
	}
	if c, ok := sub.who.t.(*cell); ok && c.mailbox.isClosed() {
		e.forget(sub.who)
		return
	}
	if v, ok := sub.who.t.(*virtualTarget); ok {
		e.sendVirtual(v, ev)
		return
	}
	_ = sub.who.t.deliver(envelope{msg: ev}) // a failed delivery is already a dead letter
}

// sendVirtual delivers ev to a subscriber that is a virtual ref. Its [Handler] is user code, so the
// call is isolated to protect the publisher from a panic or runtime.Goexit.
func (e *eventStream) sendVirtual(v *virtualTarget, ev any) {
	e.sys.isolate("Handler.Deliver", func() { _ = v.send(envelope{msg: ev}, false) })
}

// matching returns the subscriber lists for events of type typ. The first list is returned
// separately, which avoids an allocation in the common case that only one list matches.
func (e *eventStream) matching(typ reflect.Type) (first []*subscription, more [][]*subscription) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if t := e.topics[typ]; t != nil {
		first = t.list
	}
	for _, broad := range e.broad {
		if !typ.Implements(broad) {
			continue
		}
		if first == nil {
			first = e.topics[broad].list
		} else {
			more = append(more, e.topics[broad].list)
		}
	}
	return first, more
}

func (e *eventStream) subscribe(typ reflect.Type, who *process) {
	e.mu.Lock()
	defer e.mu.Unlock()
	t := e.topics[typ]
	if t == nil {
		if e.topics == nil {
			e.topics, e.wants = map[reflect.Type]*topic{}, map[*process][]*topic{}
		}
		t = &topic{typ: typ, members: map[*process]*subscription{}}
		e.topics[typ] = t
		if typ.Kind() == reflect.Interface {
			e.broad = append(e.broad, typ)
		}
	}
	if t.members[who] != nil {
		return
	}
	sub := &subscription{who: who}
	t.members[who], t.list = sub, append(t.list, sub)
	e.wants[who] = append(e.wants[who], t)
	e.any.Store(true)
}

func (e *eventStream) unsubscribe(typ reflect.Type, who *process) {
	e.mu.Lock()
	defer e.mu.Unlock()
	t := e.topics[typ]
	if t == nil || t.members[who] == nil {
		return
	}
	e.leave(t, who)
	e.wants[who] = slices.DeleteFunc(e.wants[who], func(o *topic) bool { return o == t })
	if len(e.wants[who]) == 0 {
		delete(e.wants, who)
	}
}

// leave removes a subscriber from a topic. The caller holds the lock.
func (e *eventStream) leave(t *topic, who *process) {
	t.members[who].over.Store(true)
	delete(t.members, who)
	switch {
	case len(t.members) == 0:
		delete(e.topics, t.typ)
		e.broad = slices.DeleteFunc(e.broad, func(o reflect.Type) bool { return o == t.typ })
	case 2*len(t.members) < len(t.list): // copied, because publishers may be reading the old list
		t.list = slices.DeleteFunc(slices.Clone(t.list), func(s *subscription) bool { return s.over.Load() })
	}
}

// forget ends all subscriptions of a subscriber.
func (e *eventStream) forget(who *process) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, t := range e.wants[who] {
		e.leave(t, who)
	}
	delete(e.wants, who)
}

// deliver drops messages. The stream watches its subscribers, so they can see its ref,
// but it handles no messages.
func (e *eventStream) deliver(env envelope) error {
	e.sys.drop(PID{p: &e.process}, env.msg, PID{p: env.from}, DropNoRecipient)
	return ErrNoRecipient
}

// signal forgets a subscriber that has stopped.
func (e *eventStream) signal(s signal) {
	if s.kind == signalTerminated {
		e.forget(s.from)
		return
	}
	answerDead(s)
}

func (e *eventStream) location() Location {
	return Location{System: e.sys.name, Addr: e.sys.Addr(), UID: e.sys.uid, Path: "/events"}
}
