package persistence

import (
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/mistake"
	"github.com/troupe-go/troupe/internal/base/sendable"
)

func mistakesOf(sys *actor.System) *mistake.Reporter {
	reporter, _ := actor.Extension(sys, mistake.None) // it can't fail
	return reporter
}

// checkHooks warns of a behaviour's optional methods that are never called.
func checkHooks[S, E any](sys *actor.System, behaviour any) {
	type method = reflect.Method
	mistakesOf(sys).CheckHooks(reflect.TypeOf(behaviour), func() []mistake.Hook {
		return []mistake.Hook{
			mistake.HookOf[Initializer[S]]("InitialState", func(t reflect.Type) (method, bool) { return t.MethodByName("InitialState") }),
			mistake.HookOf[Signaler[S]]("Signal", func(t reflect.Type) (method, bool) { return t.MethodByName("Signal") }),
			mistake.HookOf[Tagger[E]]("Tags", func(t reflect.Type) (method, bool) { return t.MethodByName("Tags") }),
			mistake.HookOf[Snapshotter[S, E]]("SnapshotAfter", func(t reflect.Type) (method, bool) { return t.MethodByName("SnapshotAfter") }),
		}
	})
}

// checkReplies warns if the effect of the current command answers another request, or leaves an ask without an answer.
func checkReplies[S, E any](ctx *actor.Context, e Effect[S, E]) {
	command := ctx.Message()
	for _, after := range e.then {
		if !mistake.IsCurrent(command, after.request) {
			mistakesOf(ctx.System()).ReportKeptRequest("persistence.Reply", reflect.TypeOf(command), reflect.TypeOf(after.request))
		}
	}
	if len(e.then) > 0 || e.verdict != handled || command == nil {
		return
	}
	if _, asked := actor.AskDeadline(ctx.Sender()); asked && !sendable.IsOwn(reflect.TypeOf(command)) {
		mistakesOf(ctx.System()).ReportNoAnswer(reflect.TypeOf(command), "return the effect through persistence.Reply on every path of Decide")
	}
}
