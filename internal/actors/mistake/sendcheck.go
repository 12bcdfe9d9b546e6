package mistake

import (
	"reflect"
	"strings"
)

// SendCheck verifies that msg, and later the replies to it, can be encoded, and reports failures to
// the system's observer. component describes the recipient, such as `singleton "clock"`. sender is
// an actor.PID.
type SendCheck func(component string, msg, sender any)

// IsOwnType reports whether Troupe itself declares typ. If such a type isn't registered, as with
// Troupe's local events, it is never meant to leave the process.
func IsOwnType(typ reflect.Type) bool {
	for typ.Kind() == reflect.Pointer && typ.Name() == "" { // a named pointer type may point to itself
		typ = typ.Elem()
	}
	const module = "github.com/troupe-go/troupe/"
	path := typ.PkgPath()
	return strings.HasPrefix(path, module) && !strings.HasSuffix(path, "_test") && !strings.HasPrefix(path, module+"examples/")
}
