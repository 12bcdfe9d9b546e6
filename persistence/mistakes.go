package persistence

import (
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/mistake"
	"github.com/troupe-go/troupe/internal/base/sendable"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
)

func mistakesOf(sys *actor.System) *mistake.Reporter {
	return access.System(sys).Mistakes
}

// The functions that find a behaviour's optional methods; see [mistake.HookOf].
func findInitialState(t reflect.Type) (reflect.Method, bool)  { return t.MethodByName("InitialState") }
func findSignal(t reflect.Type) (reflect.Method, bool)        { return t.MethodByName("Signal") }
func findTags(t reflect.Type) (reflect.Method, bool)          { return t.MethodByName("Tags") }
func findSnapshotAfter(t reflect.Type) (reflect.Method, bool) { return t.MethodByName("SnapshotAfter") }

// checkHooks warns of a behaviour's optional methods that are never called.
func (s *storage) checkHooks() {
	s.counts.mistakes.CheckHooks(reflect.TypeOf(s.hooks), s.behaviour.optionalMethods)
}

// checkReplies warns if the effect of the current command answers another request, or leaves an ask without an answer.
func checkReplies(ctx *actor.Context, p *plan) {
	command := ctx.Message()
	for _, s := range p.then {
		if !mistake.IsCurrent(command, s.request) {
			mistakesOf(ctx.System()).ReportKeptRequest("persistence.Reply", reflect.TypeOf(command), reflect.TypeOf(s.request))
		}
	}
	if p.answers() || p.verdict != handled || command == nil {
		return
	}
	if _, asked := actor.AskDeadline(asker.Peek(ctx)); asked && !sendable.IsOwn(reflect.TypeOf(command)) {
		mistakesOf(ctx.System()).ReportNoAnswer(reflect.TypeOf(command), "return the effect through persistence.Reply on every path of Decide")
	}
}
