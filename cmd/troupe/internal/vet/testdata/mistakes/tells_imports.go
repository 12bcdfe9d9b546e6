package mistakes

import (
	. "github.com/troupe-go/troupe/actor"
	renamed "github.com/troupe-go/troupe/actor"
)

type importingTeller struct{ to Ref[Audit] }

func (i importingTeller) Receive(ctx *Context, _ Count) {
	Tell(ctx, i.to, &Entry{})         // want pointermessage "send the value"
	renamed.Tell(ctx, i.to, &Entry{}) // want pointermessage "send the value"
} // want noreply "the Count gets no answer"

func (i importingTeller) offTurn(ctx *Context) {
	go Tell(ctx, i.to, Entry{})         // want contextescape "another goroutine"
	go renamed.Tell(ctx, i.to, Entry{}) // want contextescape "another goroutine"
}
