package sendable

import (
	"reflect"
	"strings"
)

// Check reports a message that can't be encoded, and later the replies to the message. component
// describes the recipient, such as `singleton "clock"`. sender is an actor.PID.
type Check func(component string, msg, sender any)

// IsOwn reports whether a type belongs to Troupe. If such a type isn't registered, as events
// aren't, it never leaves the process.
func IsOwn(typ reflect.Type) bool {
	for typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	const module = "github.com/troupe-go/troupe/"
	path := typ.PkgPath()
	return strings.HasPrefix(path, module) && !strings.HasSuffix(path, "_test") && !strings.HasPrefix(path, module+"examples/")
}
