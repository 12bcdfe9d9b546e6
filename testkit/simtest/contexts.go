package simtest

import (
	"context"
	"slices"
)

// watchedContext is a standard-library context with a callback that a simulated process has
// registered. The world polls the context between events, and schedules the callback when the
// context is done.
type watchedContext struct {
	ctx   context.Context
	proc  *process
	call  func()
	timer *event // event that runs the callback; nil until the context is done
	over  bool   // set once the callback is scheduled or cancelled
}

// AfterEnd implements ending.Watcher: it runs f as a simulated event once ctx is done.
// context.AfterFunc can't be used, because it would run f on a separate goroutine, racing with the
// world's events.
func (p *process) AfterEnd(ctx context.Context, f func()) (stop func() bool) {
	c := &watchedContext{ctx: ctx, proc: p, call: f}
	p.w.contexts = append(p.w.contexts, c)
	return func() bool {
		if c.timer != nil {
			return c.timer.Stop()
		}
		stopped := !c.over
		c.over = true
		return stopped
	}
}

// nextAt returns the virtual time of the next event; ok is false if there is none. It first
// schedules the callbacks of all watched contexts that are done.
func (w *World) nextAt() (at int64, ok bool) {
	w.contexts = slices.DeleteFunc(w.contexts, func(c *watchedContext) bool {
		if !c.over && !c.proc.dead && c.ctx.Err() != nil {
			c.timer, c.over = w.push(event{kind: kindTimer, proc: c.proc, label: "context", call: c.call}, 0), true
		}
		return c.over || c.proc.dead
	})
	return w.queue.peek()
}
