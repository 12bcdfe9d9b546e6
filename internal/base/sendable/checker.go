package sendable

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/opaque"
)

// Ref identifies an actor or an asker. It is comparable.
type Ref any

// Config connects a [Checker] to its system.
type Config struct {
	// Scope encodes the messages.
	Scope codec.Scope
	// MessageTypeOf returns the type argument of an actor.Ref, and nil for other values.
	MessageTypeOf func(value any) reflect.Type
	// Report is actor.Observer.Unsendable.
	Report func(typ reflect.Type, err error)
}

// Checker checks the messages that components are sent. It finds the replies itself: all that an asker gets, and what the
// actor that has handled a message sends to the message's sender. It is safe for concurrent use.
type Checker struct {
	cfg Config

	mu       sync.Mutex
	requests map[sentRequest]string // the component, for messages with an actor as their sender
	replies  map[replyRoute]string  // the component
	reported map[reflect.Type]bool

	errors opaque.Map // the descriptions of the reported errors
}

type sentRequest struct {
	sender Ref
	typ    reflect.Type
}

// replyRoute is the way of replies. from is nil if to is an asker.
type replyRoute struct{ from, to Ref }

// maxRoutes bounds the maps of requests and replies. A full map is cleared, which can only
// hide the replies that are under way.
const maxRoutes = 1 << 14

// NewChecker returns a Checker that has seen no message.
func NewChecker(cfg Config) *Checker {
	return &Checker{cfg: cfg, requests: map[sentRequest]string{}, replies: map[replyRoute]string{}, reported: map[reflect.Type]bool{}}
}

// Request checks a message to a component. It returns false for a message that never leaves the process.
func (c *Checker) Request(component string, msg any) (travels bool) {
	if !c.encode("a message to "+component, msg) {
		return false
	}
	c.replyFields(component, reflect.ValueOf(msg))
	return true
}

// ExpectReply records the sender of a message that travels.
func (c *Checker) ExpectReply(component string, msg any, sender Ref, isAsker bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if isAsker {
		putBounded(c.replies, replyRoute{to: sender}, component)
	} else {
		putBounded(c.requests, sentRequest{sender, reflect.TypeOf(msg)}, component)
	}
}

func putBounded[K comparable](m map[K]string, key K, component string) {
	if len(m) >= maxRoutes {
		clear(m)
	}
	m[key] = component
}

// replyFields checks the message types of the refs among a message's fields. A reply through such a
// ref has no sender by which it could be recognised.
func (c *Checker) replyFields(component string, msg reflect.Value) {
	msg = reflect.Indirect(msg)
	if msg.Kind() != reflect.Struct {
		return
	}
	for field, value := range msg.Fields() {
		if !field.IsExported() || field.Anonymous || value.Kind() != reflect.Struct || value.IsZero() || field.Tag.Get("msgpack") == "-" {
			continue
		}
		reply := c.cfg.MessageTypeOf(value.Interface())
		if reply == nil || reply.Kind() == reflect.Interface || IsOwn(reply) {
			continue
		}
		if _, err := c.cfg.Scope.Registry.OfType(reply); err != nil {
			c.report(fmt.Sprintf("a reply of %s to %v.%s", component, msg.Type(), field.Name), reply, err)
		}
	}
}

// Handling notes which actor handles a message that a component was sent.
func (c *Checker) Handling(handler, sender Ref, msg any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if component, ok := c.requests[sentRequest{sender, reflect.TypeOf(msg)}]; ok {
		putBounded(c.replies, replyRoute{handler, sender}, component)
	}
}

// Sending checks a message if it is the reply of a component, and returns that component.
func (c *Checker) Sending(msg any, from, to Ref, toAsker bool) (component string, isReply bool) {
	route := replyRoute{from, to}
	if toAsker {
		route.from = nil
	}
	c.mu.Lock()
	component, expected := c.replies[route]
	if toAsker {
		delete(c.replies, route)
	}
	c.mu.Unlock()
	if !expected || from == to {
		return "", false
	}
	c.encode("a reply of "+component, msg)
	return component, true
}

// encode reports a message that can't be encoded. It returns false for what never leaves the process.
func (c *Checker) encode(what string, msg any) (travels bool) {
	if msg == nil {
		return false
	}
	t, err := c.cfg.Scope.Registry.Of(msg)
	if err == nil {
		_, err = t.Append(c.cfg.Scope, nil, msg)
	} else if IsOwn(reflect.TypeOf(msg)) {
		return false
	}
	if err != nil {
		c.report(what, reflect.TypeOf(msg), err)
	}
	return true
}

// report calls the observer, once for each type.
func (c *Checker) report(what string, typ reflect.Type, err error) {
	if missing, ok := errors.AsType[*codec.UnregisteredError](err); ok && missing.Type != nil {
		typ = missing.Type
		err = fmt.Errorf("%w: add codec.Named[%v](%q) to the registrations of its protocol; in a service, pass troupe.Named to Node.Register",
			codec.ErrUnregistered, typ, strings.TrimLeft(typ.String(), "*")+".v1")
	}
	c.mu.Lock()
	again := c.reported[typ]
	c.reported[typ] = true
	c.mu.Unlock()
	if !again {
		err = fmt.Errorf("%v, in %s, can't be sent to another node: %w", typ, what, err)
		c.cfg.Report(typ, err)
	}
}
