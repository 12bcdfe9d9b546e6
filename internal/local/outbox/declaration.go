package outbox

import (
	"context"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/started"
)

// Declaration is what a node has declared about a type of entities that takes part in durable messages. It never changes.
type Declaration struct {
	// Self describes the type as the receiver of its own refused messages.
	Self Receiver
	// Receivers has the types to which the entities may send, by name.
	Receivers map[string]Receiver
	// Admit returns an error while the courier lags so far that commands from outside mustn't send. It doesn't block.
	Admit func() error
	// CanDecrypt reports whether the type's courier can read an encrypted refusal, whichever member runs
	// it. It may block for a second.
	CanDecrypt func(context.Context) bool
}

// Receiver describes a type of entities that gets durable messages.
type Receiver struct {
	// Commands is the type of its commands.
	Commands reflect.Type
	// CheckID returns an error for an id that no entity can have.
	CheckID func(id string) error
}

// Declare records the declaration of a type. The caller has made the type's deletions wait for its courier.
func Declare(sys *actor.System, senders string, d *Declaration) error {
	return started.Put(sys, senders, d)
}

// Of returns the declaration of a type, or nil.
func Of(sys *actor.System, senders string) *Declaration {
	all, err := started.On[*Declaration](sys)
	if err != nil {
		return nil
	}
	d, _ := all.Get(senders)
	return d
}
