package actor

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/opaque"
	"github.com/troupe-go/troupe/internal/base/sendable"
)

// sendableCheck implements Observer.Unsendable. Components show it the messages that they are sent.
// It finds the replies itself: all that an asker gets, and what the actor that has handled a
// message sends to the message's sender.
type sendableCheck struct {
	sys *System

	mu       sync.Mutex
	requests map[sentRequest]string // the component, for messages with an actor as their sender
	replies  map[replyRoute]string  // the component
	reported map[reflect.Type]bool

	errors opaque.Map // the descriptions of the reported errors
}

type sentRequest struct {
	sender *process
	typ    reflect.Type
}

// replyRoute is the way of replies. from is nil if to is an asker.
type replyRoute struct{ from, to *process }

// sendableRoutesMax bounds the maps of requests and replies. A full map is cleared, which can only
// hide the replies that are under way.
const sendableRoutesMax = 1 << 14

func (s *System) checkSendable() {
	if s.observer == nil || s.observer.Unsendable == nil {
		return
	}
	s.sendable = &sendableCheck{sys: s, requests: map[sentRequest]string{}, replies: map[replyRoute]string{}, reported: map[reflect.Type]bool{}}
}

// request is the system's sendable.Check.
func (c *sendableCheck) request(component string, msg, sender any) {
	msg = untraced(msg)
	if !c.encode("a message to "+component, msg) {
		return
	}
	c.replyFields(component, reflect.ValueOf(msg))
	from := sender.(PID).p
	if from == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, asker := from.t.(*reply); asker {
		putBounded(c.replies, replyRoute{to: from}, component)
	} else {
		putBounded(c.requests, sentRequest{from, reflect.TypeOf(msg)}, component)
	}
}

func putBounded[K comparable](m map[K]string, key K, component string) {
	if len(m) >= sendableRoutesMax {
		clear(m)
	}
	m[key] = component
}

// typedRef is implemented by every Ref.
type typedRef interface{ messageType() reflect.Type }

func (Ref[M]) messageType() reflect.Type { return reflect.TypeFor[M]() }

// replyFields checks the message types of the refs among a message's fields. A reply through such a
// ref has no sender by which it could be recognised.
func (c *sendableCheck) replyFields(component string, msg reflect.Value) {
	msg = reflect.Indirect(msg)
	if msg.Kind() != reflect.Struct {
		return
	}
	for field, value := range msg.Fields() {
		if !field.IsExported() || field.Anonymous || value.Kind() != reflect.Struct || value.IsZero() || field.Tag.Get("msgpack") == "-" {
			continue
		}
		ref, ok := value.Interface().(typedRef)
		if !ok || ref.messageType().Kind() == reflect.Interface || sendable.IsOwn(ref.messageType()) {
			continue
		}
		if _, err := c.sys.registry.OfType(ref.messageType()); err != nil {
			c.report(fmt.Sprintf("a reply of %s to %v.%s", component, msg.Type(), field.Name), ref.messageType(), err)
		}
	}
}

// handling notes which actor handles a message that a component was sent.
func (c *sendableCheck) handling(handler, sender *process, msg any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if component, ok := c.requests[sentRequest{sender, reflect.TypeOf(msg)}]; ok {
		putBounded(c.replies, replyRoute{handler, sender}, component)
	}
}

// sending checks a message if it is a reply of a component, and returns the message to deliver.
func (c *sendableCheck) sending(to *process, env envelope) any {
	route := replyRoute{env.from, to}
	_, asker := to.t.(*reply)
	if asker {
		route.from = nil
	}
	c.mu.Lock()
	component, ok := c.replies[route]
	if asker {
		delete(c.replies, route)
	}
	c.mu.Unlock()
	if ok && env.from != to {
		_, msg := plain(PID{}, env.msg)
		c.encode("a reply of "+component, msg)
		if failure, ok := untraced(env.msg).(Failure); ok && asker && failure.Err != nil {
			return c.watchError(component, failure)
		}
	}
	return env.msg
}

// watchError returns a failure whose error notices when a program relies on what another node wouldn't receive.
func (c *sendableCheck) watchError(component string, failure Failure) Failure {
	var remote Failure
	encoded, err := failure.AppendWire(c.sys.Scope(), nil)
	if err != nil || remote.DecodeWire(c.sys.Scope(), encoded) != nil {
		return failure
	}
	return Failure{Err: &watchedError{error: failure.Err, remote: remote.Err, check: c, component: component}}
}

// watchedError is the error of a component's reply.
type watchedError struct {
	error
	remote    error // what another node would receive
	check     *sendableCheck
	component string
}

func (e *watchedError) Unwrap() error { return e.error }

// Is reports a target that only the original error matches. The match itself is left to Unwrap.
func (e *watchedError) Is(target error) bool {
	if errors.Is(e.error, target) && !errors.Is(e.remote, target) {
		e.report(reflect.TypeOf(target), fmt.Sprintf("%q", target))
	}
	return false
}

// As is Is for the types of a program's errors.
func (e *watchedError) As(target any) bool {
	typ := reflect.TypeOf(target).Elem()
	if typ.Kind() != reflect.Interface && !sendable.IsOwn(typ) && !errors.As(e.remote, target) && errors.As(e.error, target) {
		e.report(typ, "of type "+typ.String())
	}
	return false
}

func (e *watchedError) report(typ reflect.Type, what string) {
	c := e.check
	if _, again := c.errors.LoadOrStore(what, struct{}{}); !again {
		err := fmt.Errorf("the error %s, in a reply of %s, is recognized only on the node that made it: "+
			"register it with troupe.NamedError or codec.RegisterError", what, e.component)
		c.sys.isolate("Observer.Unsendable", func() { c.sys.observer.Unsendable(typ, err) })
	}
}

// encode reports a message that can't be encoded. It returns false for what never leaves the process.
func (c *sendableCheck) encode(what string, msg any) (travels bool) {
	if msg == nil {
		return false
	}
	t, err := c.sys.registry.Of(msg)
	if err == nil {
		_, err = t.Append(c.sys.Scope(), nil, msg)
	} else if sendable.IsOwn(reflect.TypeOf(msg)) {
		return false
	}
	if err != nil {
		c.report(what, reflect.TypeOf(msg), err)
	}
	return true
}

// report calls the observer, once for each type.
func (c *sendableCheck) report(what string, typ reflect.Type, err error) {
	if missing, ok := errors.AsType[*codec.UnregisteredError](err); ok && missing.Type != nil {
		typ = missing.Type
		err = fmt.Errorf("%w: add codec.Named[%v](%q) to the registrations of its protocol",
			codec.ErrUnregistered, typ, strings.TrimLeft(typ.String(), "*")+".v1")
	}
	c.mu.Lock()
	again := c.reported[typ]
	c.reported[typ] = true
	c.mu.Unlock()
	if !again {
		err = fmt.Errorf("%v, in %s, can't be sent to another node: %w", typ, what, err)
		c.sys.isolate("Observer.Unsendable", func() { c.sys.observer.Unsendable(typ, err) })
	}
}
