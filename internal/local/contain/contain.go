package contain

import (
	"runtime/debug"

	"github.com/troupe-go/troupe/actor"
)

// Panic stops a panic and passes it to handle. Defer it.
func Panic(handle func(*actor.PanicError)) {
	if v := recover(); v != nil {
		handle(&actor.PanicError{Value: v, Stack: debug.Stack()})
	}
}

// PanicAs stops a panic and stores it in err, as an [*actor.PanicError]. Defer it.
func PanicAs(err *error) {
	if v := recover(); v != nil {
		*err = &actor.PanicError{Value: v, Stack: debug.Stack()}
	}
}
