package mistake

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Ref identifies an actor or an asker. It is comparable.
type Ref any

// SendConfig connects a [SendChecker] to its system.
type SendConfig struct {
	// Scope encodes the messages.
	Scope codec.Scope
	// MessageTypeOf returns the type argument of an actor.Ref, and nil for other values.
	MessageTypeOf func(value any) reflect.Type
	// Report is called for each type that can't be sent to another node. It is set from
	// access.Observer.Unsendable.
	Report func(typ reflect.Type, err error)
}

// SendChecker verifies that messages can be encoded if they are sent to a component that could run
// on another node, such as a singleton. It checks the replies too. A message counts as a reply if
// it is sent to an asker, or from the actor that handled a request to that request's sender. A
// SendChecker is safe for concurrent use.
type SendChecker struct {
	cfg SendConfig

	mu sync.Mutex
	// requests maps the sender and type of each request to a description of the component, such as
	// a singleton, to which it was sent.
	requests map[sentRequest]string
	// replies maps the sender and receiver of each expected reply to a description of the
	// component, such as a singleton, that received the request.
	replies  map[replyRoute]string
	reported map[reflect.Type]bool

	errors concurrent.Map // set of the descriptions of the errors already reported
}

type sentRequest struct {
	sender Ref
	typ    reflect.Type
}

// replyRoute is the sender and the receiver of an expected reply. If the receiver is an asker, any
// sender matches, and from is nil.
type replyRoute struct{ from, to Ref }

// maxRoutes limits the size of a SendChecker's maps of requests and expected replies. A full map is
// cleared; at worst, some pending replies then go unchecked.
const maxRoutes = 1 << 14

// NewSendChecker returns a SendChecker that has seen no message.
func NewSendChecker(cfg SendConfig) *SendChecker {
	return &SendChecker{cfg: cfg, requests: map[sentRequest]string{}, replies: map[replyRoute]string{}, reported: map[reflect.Type]bool{}}
}

// Request checks that msg, which is addressed to component, can be encoded. It returns false if msg
// is nil or one of Troupe's local messages, which never leave the process.
func (c *SendChecker) Request(component string, msg any) (travels bool) {
	if !c.encode("a message to "+component, msg) {
		return false
	}
	c.replyFields(component, reflect.ValueOf(msg))
	return true
}

// ExpectReply records that sender has sent msg to component, so that the reply can be recognised
// and checked. isAsker indicates that sender is an ask rather than an actor.
func (c *SendChecker) ExpectReply(component string, msg any, sender Ref, isAsker bool) {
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

// replyFields checks that M is registered for each actor.Ref[M] field of msg. Replies through such
// a ref can't be checked when they are sent, because they have no sender by which to recognise
// them.
func (c *SendChecker) replyFields(component string, msg reflect.Value) {
	msg = reflect.Indirect(msg)
	if msg.Kind() != reflect.Struct {
		return
	}
	for field, value := range msg.Fields() {
		if !field.IsExported() || field.Anonymous || value.Kind() != reflect.Struct || value.IsZero() || field.Tag.Get("msgpack") == "-" {
			continue
		}
		reply := c.cfg.MessageTypeOf(value.Interface())
		if reply == nil || reply.Kind() == reflect.Interface || IsOwnType(reply) {
			continue
		}
		if _, err := c.cfg.Scope.Registry.OfType(reply); err != nil {
			c.report(fmt.Sprintf("a reply of %s to %v.%s", component, msg.Type(), field.Name), reply, err)
		}
	}
}

// Handling records that handler is processing msg from sender. If msg was a request to a component,
// later messages from handler to sender are checked as replies.
func (c *SendChecker) Handling(handler, sender Ref, msg any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if component, ok := c.requests[sentRequest{sender, reflect.TypeOf(msg)}]; ok {
		putBounded(c.replies, replyRoute{handler, sender}, component)
	}
}

// Sending reports whether msg is a reply from a component that could run on another node, such as a
// singleton. If so, it checks that msg can be encoded, and returns the component's description.
// toAsker indicates that the receiver is an ask.
func (c *SendChecker) Sending(msg any, from, to Ref, toAsker bool) (component string, isReply bool) {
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

// encode tries to encode msg, and reports a failure to the observer, with what as the message's
// description. It returns false if msg is nil or one of Troupe's local messages, which never leave
// the process.
func (c *SendChecker) encode(what string, msg any) (travels bool) {
	if msg == nil {
		return false
	}
	t, err := c.cfg.Scope.Registry.Of(msg)
	if err == nil {
		_, err = t.Append(c.cfg.Scope, nil, msg)
	} else if IsOwnType(reflect.TypeOf(msg)) {
		return false
	}
	if err != nil {
		c.report(what, reflect.TypeOf(msg), err)
	}
	return true
}

// report notifies the observer that typ can't be encoded, at most once for each type.
func (c *SendChecker) report(what string, typ reflect.Type, err error) {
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
