package persistence

import (
	"reflect"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Timed gives Decide the time. Embed it in a command:
//
//	type Finish struct {
//		actor.MessageOf[TripCommand]
//		persistence.Timed
//	}
//
// The actor sets Now just before each call of Decide, so Decide stays a pure function. A test that
// calls Decide, or persistencetest.Play, sets Now itself. Now is never encoded, so a command may
// gain Timed in a rolling update.
//
// Now is the time of Decide, not the time at which the command was sent or arrived. The difference
// matters for deadlines: a command may first wait for earlier commands, for the entity's recovery
// or for a failover, and a stashed command receives a new time when it is decided again. If the
// arrival counts, let the sender put that time into a field of its own.
type Timed struct {
	// Now is the time of the call of Decide, by the clock of the actor's system, in UTC. The clocks
	// of an entity's successive hosts may differ.
	Now time.Time `msgpack:"-" json:"-"`
}

func (Timed) isTimed() {}

func (t *Timed) timed() *Timed { return t }

// stampCommand sets the time in the current command, if the command embeds [Timed]. The sender's
// value doesn't change.
func (e *entity) stampCommand(ctx *actor.Context) {
	if _, ok := ctx.Message().(interface{ isTimed() }); ok {
		setTime(e.currentCommand(), ctx.Now().UTC())
	}
}

func setTime(variable reflect.Value, now time.Time) {
	editCommand(variable, func(command any) {
		if embedder, ok := command.(interface{ timed() *Timed }); ok && embedder.timed() != nil {
			embedder.timed().Now = now
		}
	})
}

// editCommand makes a shallow copy of the command in variable, calls edit with a pointer to the
// copy, and stores the copy in variable. This leaves the sender's value unchanged.
func editCommand(variable reflect.Value, edit func(pointer any)) {
	command := variable
	if command.Kind() == reflect.Interface {
		command = command.Elem()
	}
	value := reflect.Indirect(command)
	if !value.IsValid() {
		return
	}
	copied := reflect.New(value.Type())
	copied.Elem().Set(value)
	edit(copied.Interface())
	if command.Kind() != reflect.Pointer {
		copied = copied.Elem()
	}
	variable.Set(copied)
}
