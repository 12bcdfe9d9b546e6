package sendable

import (
	"reflect"
	"strings"
)

// Check verifies that msg, and later the replies to it, can be encoded, and reports failures to the
// system's observer. component describes the recipient, such as `singleton "clock"`. sender is an
// actor.PID.
type Check func(component string, msg, sender any)

// IsOwn reports whether Troupe itself declares typ. If such a type isn't registered, as with
// Troupe's local events, it is never meant to leave the process.
func IsOwn(typ reflect.Type) bool {
	for typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	const module = "github.com/troupe-go/troupe/"
	path := typ.PkgPath()
	return strings.HasPrefix(path, module) && !strings.HasSuffix(path, "_test") && !strings.HasPrefix(path, module+"examples/")
}
