package routebridge

import (
	"context"
	"iter"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/internal/readers/states"
)

// HasInspect reports whether states of the given type have an Inspect method.
func HasInspect(state reflect.Type) bool { return reading.Redactor{State: state}.Hides() }

// Redact returns the result of the state's Inspect method, or the state if it has no such method.
func Redact(state any) (any, error) { return reading.Redact(state) }

// Reader is a troupe.Reader with any type arguments.
type Reader = reading.Reader

// FollowShared is like the method Follow of reader, but yields the result of render for a copy of each
// state, or its error. The callers on a node that pass the same reader, id and key share one call of
// render for each state, and must not change its result.
func FollowShared(ctx context.Context, reader Reader, id string, key any, render func(state any, seq uint64, deleted bool) (any, error)) iter.Seq2[any, error] {
	return reading.TypeOf(reader).FollowShared(ctx, id, key, func(s states.State) (any, error) { return render(s.Value, s.Seq, s.Deleted) })
}

// RemembersCommands reports whether a receiver recognises repeated commands. receiver is the name of
// an entity type, or the path of a singleton's ref. known is false unless package troupe has started
// the receiver as a persistent one.
func RemembersCommands(sys *actor.System, receiver string) (remembers, known bool) {
	commands := failover.CommandsOf(sys, receiver)
	return commands.Deduplicated, commands.Deduplicated || commands.IgnoresIDs
}
