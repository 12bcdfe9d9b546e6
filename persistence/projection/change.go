package projection

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// change is a queued Pause, Resume, Rewind or Skip command. These commands modify the stored
// progress, so they wait until the running task has finished.
type change struct {
	command Command
	who     actor.PID
	// accept is set if the command overrides a failed check of the stored progress, such as a
	// Resume after the filter has changed. It is copied to call.accept.
	accept bool
	// delayed is set once this operator command has been allowed one immediate retry after a
	// failure. After further failures, it waits for the projection's backoff delay.
	delayed bool
}

// maxChanges is the maximum number of operator commands in a projection's queue.
const maxChanges = 1000

// request queues an operator's command. It cancels any backoff, so that the command runs as soon as
// the current task has finished.
func (p *projection) request(ctx *actor.Context, command Command) {
	c := change{command: command, who: ctx.Sender()}
	if len(p.changes) >= maxChanges {
		access.Turn(ctx).Release()
		p.answer(ctx, c, fmt.Errorf("%w: %d other commands wait", persistence.ErrUnavailable, len(p.changes)))
		return
	}
	switch m := command.(type) {
	case Pause:
		p.halt.paused = false
		// The stored record may belong to another projection, so keep the pause in memory.
		if p.halt.unclaimed && p.halt.kind != haltInUse && len(p.changes) == 0 {
			p.halt.pause, p.status.Paused = true, true
			p.answer(ctx, c, nil)
			return
		}
	case Resume:
		c.accept = p.halt.kind == haltFilter
	case Rewind:
		c.accept = p.halt.unclaimed
	case Skip:
		if f := p.failures.event; f != nil && m.At == (persistence.Position{}) {
			c.command = Skip{At: f.position()}
		}
	}
	p.changes = append(p.changes, c)
	ctx.CancelKey(pauseTimer)
}

// answer replies to the sender of c with err, or with the projection's status if err is nil.
func (p *projection) answer(ctx *actor.Context, c change, err error) {
	p.show(ctx)
	switch {
	case c.who.IsZero():
	case err != nil:
		ctx.Tell(c.who, actor.Failure{Err: fmt.Errorf("projection %s: %w", p.cfg.Name, err)})
	default:
		ctx.Tell(c.who, p.report(ctx))
	}
}

func (p *projection) dequeue() change {
	c := p.changes[0]
	p.changes = p.changes[1:]
	return c
}

// refuseChange removes the first queued operator command, if any, and answers it with the reason
// why the projection couldn't take ownership of its stored progress.
func (p *projection) refuseChange(ctx *actor.Context) {
	if len(p.changes) > 0 {
		p.answer(ctx, p.dequeue(), fmt.Errorf("%w: %s", persistence.ErrInvalid, p.halt.text))
	}
}

// applyChange starts a task that stores the effect of the first queued operator command. The task
// then peeks at the next event, so that the reply reports the new lag.
func (p *projection) applyChange(ctx *actor.Context) {
	cfg, from := p.cfg, p.status.Progress
	to := from
	switch m := p.changes[0].command.(type) {
	case Skip:
		p.skipOnRequest(ctx, m.At)
		return
	case Pause:
		to.Paused = true
	case Resume:
		to.Paused = false
	case Rewind:
		// By rewinding, the operator accepts that the journal may have lost handled events.
		if len(p.claimed.witnesses) > 0 {
			p.claimed.witnesses, p.changes[0].accept = nil, true
		}
		to = Progress{Offset: m.After, Paused: p.halt.pause || from.Paused && !p.halt.paused}
		if m.After.IsZero() && cfg.startsLate() {
			to.Offset = beginning()
		}
	}
	r := p.reader(ctx, 1)
	if to.Offset != from.Offset {
		r.from.offset, r.seeking = to.Offset, false
	}
	var unread error
	p.run(ctx, func(c context.Context, t *task) error {
		if err := cfg.Target.Save(c, cfg.Name, cfg.Epoch, from, to); err != nil {
			return err
		}
		// Limit the peek: a Pause must succeed even if the journal is down.
		c, cancel := context.WithCancel(c)
		defer cancel()
		defer r.sys.Clock().AfterFunc(journals.PollEvery*2, cancel).Stop()
		unread = r.peek(c, t)
		return nil
	}, func(t *task, err error) {
		if err != nil { // the change stays in the queue
			p.known = false
			p.retry(ctx, err)
			return
		}
		c := p.dequeue()
		p.changed(ctx, c.command, to)
		switch {
		case unread == nil:
			p.peeked(ctx, *t.batch.Load())
		case errors.Is(unread, persistence.ErrOffsetAhead):
			p.failures.ahead = to.Offset
			p.readFailed(ctx, batch{}, unread)
		default:
			p.unsure = true
		}
		p.release(ctx)
		p.answer(ctx, c, nil)
	})
}

// changed updates the projection's state after an operator's command has modified the stored
// progress. The parameter to is the new progress.
func (p *projection) changed(ctx *actor.Context, command Command, to Progress) {
	switch command.(type) {
	case Resume:
		p.halt, p.failures.tries = halt{}, 0
	case Rewind:
		ctx.Log().Info().Str("projection", p.cfg.Name).Stringer("from", p.status.Offset).Stringer("to", to.Offset).Msg("projection rewound")
		if p.halt.kind != haltEvent {
			p.halt = halt{}
		}
	}
	p.moveTo(to)
	if p.failures.event == nil && to.Paused {
		p.recovered(ctx)
	}
}

// skipOnRequest executes the Skip command at the front of the queue. It refuses the command unless
// at is the position of the event that currently fails.
func (p *projection) skipOnRequest(ctx *actor.Context, at persistence.Position) {
	c, f := p.dequeue(), p.failures.event
	switch {
	case f == nil:
		p.answer(ctx, c, fmt.Errorf("%w: no event is failing, so none is skipped", persistence.ErrInvalid))
	case f.position() != at:
		p.answer(ctx, c, fmt.Errorf("%w: %v is failing, not event %d of %q; nothing is skipped", persistence.ErrInvalid, f.batch, at.Seq, at.ID))
	default:
		p.skipping = c
		p.skip(ctx, *f, func(err error) {
			p.skipping = change{}
			p.answer(ctx, c, err)
		})
		return
	}
	p.next(ctx)
}
