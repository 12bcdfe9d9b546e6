package actor

import (
	"fmt"
	"path"
	"runtime"
	"strings"
)

// onTurn is called by all methods that are only allowed on the actor's own turn. It costs
// a branch unless the system has an [Observer].
func (c *Context) onTurn() {
	if c.cell.sys.observer != nil {
		c.checkTurn()
	}
}

// runner identifies the calling goroutine if Observer.CheckContext is set. Otherwise all goroutines are 1.
func (c *cell) runner() uint64 {
	if c.sys.observer.CheckContext {
		return goroutineNumber()
	}
	return 1
}

// checkTurn reports a call from a goroutine that doesn't run the cell's turn. Without Observer.CheckContext, it
// finds the calls between turns, and those with an ask's Context during another message's turn.
func (ctx *Context) checkTurn() {
	c := ctx.cell
	if c.x.turnOn.Load() == c.runner() {
		if own := ctx.asker(); own == nil || own == c.from || insideTurn() {
			return
		}
	}
	what, where := misuse()
	c.sys.act(Activity{Kind: ActivityMisused, Actor: PID{p: &c.process}, Err: fmt.Errorf(
		"%s of %s was called outside of the actor's turn, at %s: "+
			"let actor.Go bring the result back to the actor, or answer with actor.ReplyLater", what, c.path(), where)})
}

// misuse returns the function of this package that was called, and the place of the call.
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
