package actor

import (
	"reflect"
	"runtime"

	"github.com/troupe-go/troupe/internal/base/mistake"
	"github.com/troupe-go/troupe/internal/wire"
)

// Reply answers the request that is being handled. The compiler checks the type of the answer. If request
// isn't that message or a copy of it, the log gets a warning; [ReplyLater] answers an earlier request.
func Reply[R any](ctx *Context, request Request[R], r R) {
	if to, onTurn := ctx.sender(); onTurn {
		ctx.cell.checkRequest("actor.Reply", request)
		ctx.answer(to, r)
	} else {
		ctx.answerAfterTurn(to, r)
	}
}

// Reply sends msg to the sender of the message being handled. Prefer the function [Reply] for a [Request],
// because the compiler checks its answer.
func (c *Context) Reply(msg any) {
	if to, onTurn := c.sender(); onTurn {
		c.answer(to, msg)
	} else {
		c.answerAfterTurn(to, msg)
	}
}

func (c *Context) answer(to *process, msg any) {
	c.cell.response |= responded
	if c.cell.spec.consumer != nil {
		c.cell.reportAnswer(to, msg)
	}
	c.send(PID{p: to}, msg, &c.cell.process)
}

// answerAfterTurn uses nothing that belongs to the turn.
func (c *Context) answerAfterTurn(to *process, msg any) {
	Responder[any]{to: to, from: &c.cell.process}.Reply(msg)
}

// Responder answers one request after the request's turn. It reaches only that request's asker, and may be
// kept, copied, and used from any goroutine. An ask takes the first answer; a further answer, or an answer after
// the asker's deadline, is a dead letter. The zero Responder answers nobody.
type Responder[R any] struct {
	to, from *process
	carried  wire.Carried
}

// ReplyLater returns the [Responder] of the request that is being handled. Call it in the request's turn.
// A Responder that only the actor's state has is lost when the actor restarts or moves, and the ask then times out.
func ReplyLater[R any](ctx *Context, request Request[R]) Responder[R] {
	to, onTurn := ctx.sender()
	r := Responder[R]{to: to, from: &ctx.cell.process}
	if onTurn {
		ctx.cell.checkRequest("actor.ReplyLater", request)
		r.carried = ctx.cell.lend()
	}
	return r
}

// lend records that the handler has taken a Responder, and returns what the answer carries.
func (c *cell) lend() wire.Carried {
	c.response |= responded
	c.noteLaterAnswer(true)
	return c.currentCarried()
}

// Reply sends the answer.
func (r Responder[R]) Reply(answer R) { r.send(answer) }

// Fail makes the ask return err.
func (r Responder[R]) Fail(err error) { r.send(Failure{Err: err}) }

// noteResponse is called before a Responder of the actor behind p answers. p may be nil.
func (p *process) noteResponse(to *process, msg any) {
	if p == nil {
		return
	}
	c := p.t.(*cell)
	if c.spec.consumer != nil {
		c.reportAnswer(to, msg)
	}
	if !c.status.hasServed() {
		c.noteServed(to)
	}
}

func (r Responder[R]) send(msg any) {
	r.from.noteResponse(r.to, msg)
	switch {
	case r.to != nil:
		_ = r.to.tell(envelope{msg: r.carried.On(msg), from: r.from}, false, nil) // a drop has been counted
	case r.from != nil:
		r.from.sys.drop(PID{}, msg, PID{p: r.from}, DropNoRecipient)
	}
}

// checkRequest warns if request isn't the message being handled.
func (c *cell) checkRequest(function string, request any) {
	if !mistake.IsCurrent(c.msg, request) {
		c.sys.mistakes.ReportKeptRequest(function, reflect.TypeOf(c.msg), reflect.TypeOf(request))
	}
}

// sender returns whom c answers. That is the sender of the message being handled, unless c is used on another
// goroutine while the actor is no longer handling c's ask. Then onTurn is false, and to is c's asker or nil, so that
// the answer never reaches another asker.
func (c *Context) sender() (to *process, onTurn bool) {
	c.onTurn()
	current, own := c.cell.from, c.asker()
	if own == current || own == nil && askScopeOf(current) == nil {
		return current, true
	}
	onTurn = insideTurn()
	if own != nil || !onTurn {
		c.cell.reportKeptContext()
	}
	if onTurn {
		return current, true
	}
	return own, false
}

// asker returns the ask whose request c came with, or nil.
func (c *Context) asker() *process {
	if s := c.scope.Load(); s != nil {
		return s.asker
	}
	return nil
}

// insideTurn reports whether the calling goroutine runs a turn of any actor. It takes about a microsecond.
func insideTurn() bool {
	var pcs [32]uintptr
	for skip := 2; ; skip += len(pcs) {
		n := runtime.Callers(skip, pcs[:])
		for _, pc := range pcs[:n] {
			if f := runtime.FuncForPC(pc - 1); f != nil && f.Name() == packagePath+".(*cell).Run" {
				return true
			}
		}
		if n < len(pcs) {
			return false
		}
	}
}
