package host

import (
	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/clustered/failover"
)

// wait is what a message needs only if it waits in the buffer of a route.
type wait struct {
	ticket  *askstate.Ticket
	portion failover.Reservation
	held    bool          // it has been accepted outside BufferMax
	repeats failover.Kind // Unsafe unless the message was sent before
}

// copying is the result of [Message.copy].
type copying uint8

const (
	uncopied copying = iota
	copied
	unencodable
)
