package overload

import (
	"go/token"
	"reflect"
	"strings"
)

// origin says who has declared the type of a message, and who can therefore send it.
type origin uint8

const (
	application origin = iota
	public             // Troupe declares the type, and programs can name it
	private            // only Troupe can name the type
)

const module = "github.com/troupe-go/troupe"

func originOf(t reflect.Type) origin {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	path, inside := strings.CutPrefix(t.PkgPath(), module)
	switch {
	case !inside, path != "" && path[0] != '/', strings.HasSuffix(path, "_test"), strings.HasPrefix(path, "/internal/testing/"),
		strings.HasPrefix(path, "/examples"), strings.HasPrefix(path, "/benchmarks"), strings.HasPrefix(path, "/testkit"):
		return application
	case strings.Contains(path, "/internal/"), !token.IsExported(t.Name()):
		return private
	}
	return public
}

// IsOwn reports whether a message belongs to one of Troupe's protocols, which bound the number of their messages
// and don't expect to lose any. That holds if Troupe declares the message's type, unless the message only carries
// a message of the application, in a field of type any. So a new protocol needs no registration.
//
// Programs can send any number of values of a public type. Those count only if withPublic is set, which is for
// receivers that Troupe has started.
func IsOwn(msg any, withPublic bool) bool {
	return msg != nil && isOwn(reflect.ValueOf(msg), withPublic, maxCarriers)
}

// IsPrivate reports whether only Troupe can name a type, so that its values may be Troupe's own messages.
func IsPrivate(t reflect.Type) bool { return originOf(t) == private }

// IsPaced reports whether a message is [Paced], or is a struct that carries such a message.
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

// maxCarriers is how many carriers around a message are opened.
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

// Paced marks work that frees memory when it is done, and whose sender waits for that before it sends more. Such work is
// never refused for lack of memory. A message embeds Paced; the ref of a sender has the trait Paced.
type Paced struct{}

func (Paced) paced() {}

type pacedMessage interface{ paced() }

// Notice wraps a notification for Offer of a ref. A local actor gets the notification even if its mailbox is full.
type Notice struct {
	Msg any
	// Key is comparable. A notification replaces an earlier notification with the same key that found the mailbox full and
	// still waits. Without a key, the sender has to bound the number of its notifications.
	Key any
}

// Admitted wraps a message for Offer of a ref, if the message has waited in a buffer of this node. The account has
// admitted the message before, so a local actor's mailbox doesn't refuse it for its bytes.
type Admitted struct{ Msg any }
