package failover

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/internal/wire"
)

// Commands says what this node does about the repeated commands of one type of entities.
type Commands struct {
	// Deduplicated says that the entities on this node recognise a command that comes again.
	Deduplicated bool
	// HasID reports whether a message is a command with an id. With nil, this node repeats no commands.
	HasID func(msg any) bool
}

// SetCommands records the Commands of a type. Call it before the type's sharding starts.
func SetCommands(sys *actor.System, kind string, c Commands) {
	_ = started.Put(sys, kind, c) // it fails only if the system has ended
}

// CommandsOf returns the Commands of a type, or the zero value.
func CommandsOf(sys *actor.System, kind string) Commands {
	all, err := started.On[Commands](sys)
	if err != nil {
		return Commands{}
	}
	c, _ := all.Get(kind)
	return c
}

// Kind says why a request is safe to repeat.
type Kind uint8

// The kinds of requests.
const (
	Unsafe  Kind = iota
	Read         // the request is read-only
	Command      // the request has an id
)

// KindOf returns the kind of a request, which may carry a trace.
func (c *Commands) KindOf(msg any) Kind {
	switch {
	case actor.TraitsOf(msg).ReadOnly:
		return Read
	case c.HasID != nil && c.hasID(msg):
		return Command
	}
	return Unsafe
}

// hasID calls code of the program. If that panics, the entity will report the panic.
func (c *Commands) hasID(msg any) bool {
	defer contain.Panic(func(*actor.PanicError) {})
	plain, _ := wire.Split(msg)
	return c.HasID(plain)
}
