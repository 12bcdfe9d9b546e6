package contain

import (
	"runtime/debug"

	"github.com/troupe-go/troupe/actor"
)

// Panic recovers from a panic and passes it to handle. It must be called directly with defer.
func Panic(handle func(*actor.PanicError)) {
	if v := recover(); v != nil {
		handle(&actor.PanicError{Value: v, Stack: debug.Stack()})
	}
}

// PanicAs recovers from a panic and stores it in *err as an [*actor.PanicError]. It must be called
// directly with defer.
func PanicAs(err *error) {
	if v := recover(); v != nil {
		*err = &actor.PanicError{Value: v, Stack: debug.Stack()}
	}
}
