package actor

import (
	"fmt"
	"path"
	"runtime"
	"strings"

	"github.com/troupe-go/troupe/internal/actors/handle"
)

// onTurn checks that the Context is being used on its actor's turn. The check runs only if the
// system has an observer; otherwise it costs one branch.
func (c *Context) onTurn() {
	if c.cell.sys.observer != nil {
		c.checkTurn()
	}
}

// runner returns the calling goroutine's number if Observer.CheckContext is set, and the constant 1
// otherwise.
func (c *cell) runner() uint64 {
	if c.sys.observer.CheckContext {
		return goroutineNumber()
	}
	return 1
}

// checkTurn reports [handle.ActivityMisused] to the observer if the calling goroutine isn't running the
// actor's turn. Without Observer.CheckContext it detects only two cases: calls between turns, and
// calls with an ask's Context while the actor handles another message.
func (ctx *Context) checkTurn() {
	c := ctx.cell
	if c.x.turnOn.Load() == c.runner() {
		if own := ctx.asker(); own == nil || own == c.from || insideTurn() {
			return
		}
	}
	what, where := misuse()
	c.sys.act(activity{Kind: handle.ActivityMisused, Actor: PID{p: &c.process}, Err: fmt.Errorf(
		"%s of %s was called outside of the actor's turn, at %s: "+
			"let actor.Go bring the result back to the actor, or answer with actor.ReplyLater", what, c.path(), where)})
}

// misuse examines the stack for a warning about a misused Context. It returns the name of the
// function of this package that user code called, and the file and line of that call.
func misuse() (what, where string) {
	var pcs [32]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs[:])])
	for {
		f, more := frames.Next()
		name, own := strings.CutPrefix(f.Function, packagePath+".")
		if !own {
			return what, fmt.Sprintf("%s:%d", path.Base(f.File), f.Line)
		}
		what, _, _ = strings.Cut(strings.NewReplacer("(*", "", ")", "").Replace(name), "[")
		if !more {
			return what, "an unknown place"
		}
	}
}

// packagePath is the prefix of this package's functions in stacks.
const packagePath = "github.com/troupe-go/troupe/actor"
