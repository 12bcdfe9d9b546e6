package routebridge

import (
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/storage/reading"
)

// HasInspect reports whether states of the given type have an Inspect method.
func HasInspect(state reflect.Type) bool { return reading.Redactor{State: state}.Hides() }

// Redact returns the result of the state's Inspect method, or the state if it has no such method.
func Redact(state any) (any, error) { return reading.Redact(state) }

// RemembersCommands reports whether a receiver recognises repeated commands. receiver is the name of
// an entity type, or the path of a singleton's ref. known is false unless package troupe has started
// the receiver as a persistent one.
func RemembersCommands(sys *actor.System, receiver string) (remembers, known bool) {
	commands := failover.CommandsOf(sys, receiver)
	return commands.Deduplicated, commands.Deduplicated || commands.IgnoresIDs
}
