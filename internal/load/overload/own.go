package overload

import (
	"go/token"
	"reflect"
	"strings"
)

// origin classifies a message type by who declares it, and therefore who can send it: the
// application, or only Troupe.
type origin uint8

const (
	application origin = iota
	public             // an exported type of Troupe, which programs can send too
	private            // an internal or unexported type, which only Troupe can send
)

const module = "github.com/troupe-go/troupe"

func originOf(t reflect.Type) origin {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	path, inside := strings.CutPrefix(t.PkgPath(), module)
	switch {
	case !inside, path != "" && path[0] != '/', strings.HasSuffix(path, "_test"), strings.HasPrefix(path, "/internal/testing/"),
		strings.HasPrefix(path, "/examples"), strings.HasPrefix(path, "/benchmarks"), strings.HasPrefix(path, "/e2e"), strings.HasPrefix(path, "/testkit"):
		return application
	case strings.Contains(path, "/internal/"), !token.IsExported(t.Name()):
		return private
	}
	return public
}

// IsOwn reports whether msg belongs to one of Troupe's protocols. Such messages must not be refused
// during an overload, because the protocols limit their own traffic and don't expect losses.
//
// Protocols need no registration: a message qualifies if its type is declared in a package of
// Troupe. There are two exceptions:
//
//   - A message that wraps an application message in a field of type any doesn't qualify.
//   - Troupe's exported types qualify only if withPublic is set, because programs can send any
//     number of such values. Callers set withPublic if Troupe itself has started the receiver.
func IsOwn(msg any, withPublic bool) bool {
	return msg != nil && isOwn(reflect.ValueOf(msg), withPublic, maxCarriers)
}

// IsPrivate reports whether t is an internal or unexported type of Troupe, whose values may
// therefore be protocol messages.
func IsPrivate(t reflect.Type) bool { return originOf(t) == private }

// IsPaced reports whether msg embeds [Paced], or wraps such a message in a field of type any.
func IsPaced(msg any) bool {
	v := reflect.ValueOf(msg)
	for i := 0; v.Kind() == reflect.Struct && i < v.NumField(); i++ {
		if f := v.Field(i); isAny(f.Type()) && !f.IsNil() && f.Elem().Type().Implements(reflect.TypeFor[pacedMessage]()) {
			return true
		}
	}
	_, paced := msg.(pacedMessage)
	return paced
}

// maxCarriers is the maximum number of nested wrappers that are unwrapped to find the message
// inside.
const maxCarriers = 8

func isOwn(v reflect.Value, withPublic bool, carriers int) bool {
	if o := originOf(v.Type()); o == application || o == public && !withPublic || carriers == 0 {
		return false
	}
	if v.Kind() != reflect.Struct { // a pointer leads to shared state, not to a message
		return true
	}
	for i := range v.NumField() {
		if f := v.Field(i); isAny(f.Type()) && !f.IsNil() && !isOwn(f.Elem(), withPublic, carriers-1) {
			return false
		}
	}
	return true
}

func isAny(t reflect.Type) bool { return t.Kind() == reflect.Interface && t.NumMethod() == 0 }

// Paced marks messages that are never refused for lack of memory. It is for work that frees memory
// when it is done, and whose sender waits for it before sending more. Embed Paced in the message
// type, or set the trait Paced on the sender's virtual ref.
type Paced struct{}

func (Paced) paced() {}

type pacedMessage interface{ paced() }

// Notice wraps a notification that is passed to a ref's Offer method. A local actor receives the
// notification even if its mailbox is full.
type Notice struct {
	Msg any
	// Key identifies notifications that supersede each other, and must be comparable. A
	// notification replaces a waiting one with the same key that arrived while the mailbox was
	// full. Without a key, the sender must limit the number of its notifications.
	Key any
}

// Accepted wraps a message that has waited in a buffer of this node, when it is passed to a ref's
// Offer method. The [Account] has already accepted the message once, so a local mailbox doesn't
// refuse it for lack of memory.
type Accepted struct{ Msg any }
