package outbox

import (
	"context"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
)

// Declaration holds a node's settings for an entity type that sends or receives durable messages.
// It is immutable.
type Declaration struct {
	// Self describes the entity type itself as a receiver, for the commands that are returned to it
	// when its messages are refused.
	Self Receiver
	// Receivers holds the entity types to which this type may send durable messages, by name.
	Receivers map[string]Receiver
	// Allow returns an error while the courier lags so far behind that external commands must not
	// create more durable messages. It doesn't block.
	Allow func() error
	// CanDecrypt reports whether the type's courier can read an encrypted refusal, whichever member
	// runs it. It may block for a second.
	CanDecrypt func(context.Context) bool
}

// Receiver describes an entity type that receives durable messages.
type Receiver struct {
	// Commands is the Go type of the commands that the receiving entities accept.
	Commands reflect.Type
	// CheckID returns an error if id is not a valid entity id for the receiving type.
	CheckID func(id string) error
}

// Declare records d as the declaration of the entity type named senders. The caller must already
// have arranged that this type's events aren't deleted before its courier has handled them.
func Declare(sys *actor.System, senders string, d *Declaration) error {
	return component.Put(sys, senders, d)
}

// Of returns the durable-message declaration of the entity type named senders, or nil if there is
// none.
func Of(sys *actor.System, senders string) *Declaration {
	all, err := component.RegistryOf[*Declaration](sys)
	if err != nil {
		return nil
	}
	d, _ := all.Get(senders)
	return d
}
