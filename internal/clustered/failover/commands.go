package failover

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/wire"
)

// Commands specifies whether this node may resend the commands of one entity type after a host
// fails, and whether its own entities detect duplicates.
type Commands struct {
	// Deduplicated reports whether the entities on this node recognise a command that they receive
	// twice.
	Deduplicated bool
	// IgnoresIDs reports that the entities, as this node has configured them, don't recognise such
	// a command. Both fields are false if the node doesn't know.
	IgnoresIDs bool
	// HasID reports whether msg is a command with an id for deduplication. If HasID is nil, this
	// node never resends commands.
	HasID func(msg any) bool
}

// SetCommands registers c for the entity type named kind. Call it before that type's sharding
// starts. For a persistent singleton, kind is the path of its ref.
func SetCommands(sys *actor.System, kind string, c Commands) {
	// Ignore the error, which occurs only if the wait for the registry's creation times out.
	_ = component.Put(sys, kind, c)
}

// CommandsOf returns the value that [SetCommands] has registered for the entity type named kind, or
// the zero value.
func CommandsOf(sys *actor.System, kind string) Commands {
	all, err := component.RegistryOf[Commands](sys)
	if err != nil {
		return Commands{}
	}
	c, _ := all.Get(kind)
	return c
}

// Kind classifies a request by whether, and why, it is safe to send twice.
type Kind uint8

// The kinds of requests.
const (
	Unsafe  Kind = iota
	Read         // the request is read-only
	Command      // the request has an id by which duplicates are detected
)

// KindOf determines whether the request msg is safe to send twice. msg may be wrapped with a trace
// context.
func (c *Commands) KindOf(msg any) Kind {
	switch {
	case access.Direct.TraitsOf(msg).ReadOnly:
		return Read
	case c.HasID != nil && c.hasID(msg):
		return Command
	}
	return Unsafe
}

// hasID calls c.HasID, which runs application code. It treats a panic as false, and leaves it to
// the entity to report the panic.
func (c *Commands) hasID(msg any) bool {
	defer contain.Panic(func(*actor.PanicError) {})
	plain, _ := wire.Split(msg)
	return c.HasID(plain)
}
