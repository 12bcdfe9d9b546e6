package actor_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/pause"
	"github.com/troupe-go/troupe/internal/testing/actortest"
)

// pausable is a system whose guard the test opens and closes.
type pausable struct {
	t     *testing.T
	sys   *actor.System
	guard *pause.Guard
	seen  *actortest.Recorder
}

func newPausable(t *testing.T) *pausable {
	sys := actortest.NewSystem(t)
	return &pausable{t, sys, access.System(sys).Pauses, actortest.NewRecorder()}
}

func (p *pausable) open() { p.guard.SetDeadline(time.Now().Add(time.Hour)) }

// close closes the guard, and lets as much real time pass as the shortest pause would.
func (p *pausable) close() {
	p.guard.SetDeadline(time.Now())
	for p.guard.WasJustOpen() {
	}
}

// Receive runs the functions that the actor is sent, and records all other messages.
func (p *pausable) Receive(ctx *actor.Context) {
	if f, ok := ctx.Message().(func(*actor.Context)); ok {
		f(ctx)
		return
	}
	p.seen.Add(ctx.Message())
}

func (p *pausable) spawn(factory func() actor.Actor, more ...actor.SpawnOption) actor.PID {
	guarded := access.System(p.sys).Supervision.GuardedOption().(actor.SpawnOption)
	pid, err := p.sys.Spawn("", factory, append(more, guarded)...)
	require.NoError(p.t, err)
	synctest.Wait()
	return pid
}

func (p *pausable) self() actor.Actor { return p }

func (p *pausable) expect(want ...any) {
	p.t.Helper()
	time.Sleep(time.Minute)
	require.Equal(p.t, want, append([]any(nil), p.seen.Seen()...))
}

func TestAClosedGuardHoldsAllWorkAndKeepsItsOrder(t *testing.T) {
	type step = func(*actor.Context)
	for name, c := range map[string]struct {
		options []actor.SpawnOption
		prepare func(p *pausable, ctx *actor.Context) // runs in the turn that the pause interrupts
	}{
		"the rest of a batch": {prepare: func(_ *pausable, ctx *actor.Context) {
			ctx.Tell(ctx.Self(), 1)
			ctx.Tell(ctx.Self(), 2)
		}},
		"a bounded mailbox that sheds asks": {options: []actor.SpawnOption{actor.Bounded(5), actor.ShedAsks(true)}, prepare: func(_ *pausable, ctx *actor.Context) {
			ctx.Tell(ctx.Self(), 1)
			ctx.Tell(ctx.Self(), 2)
		}},
		"timers": {prepare: func(_ *pausable, ctx *actor.Context) {
			ctx.After(time.Second, 1)
			ctx.After(2*time.Second, 2)
		}},
		"callbacks": {prepare: func(p *pausable, ctx *actor.Context) {
			sleepThen(ctx, time.Second, func() { p.seen.Add(1) })
			sleepThen(ctx, 2*time.Second, func() { p.seen.Add(2) })
		}},
		"a message behind an Await": {prepare: func(p *pausable, ctx *actor.Context) {
			ctx.Tell(ctx.Self(), 2)
			actor.Await(ctx, func(context.Context) (int, error) { time.Sleep(time.Second); return 1, nil }, func(n int, _ error) { p.seen.Add(n) })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPausable(t)
				p.open()
				p.spawn(p.self, c.options...).Tell(step(func(ctx *actor.Context) {
					c.prepare(p, ctx)
					p.close()
				}))
				p.expect()
				p.open()
				p.expect(1, 2)
			})
		})
	}
}

func TestASecondPauseHoldsTheRemainingCallbacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPausable(t)
		p.spawn(p.self).Tell(func(ctx *actor.Context) {
			sleepThen(ctx, time.Second, func() { p.seen.Add(1); p.close() })
			sleepThen(ctx, 2*time.Second, func() { p.seen.Add(2) })
			sleepThen(ctx, 3*time.Second, func() { p.seen.Add(3) })
			p.close()
		})
		p.expect()
		p.open()
		p.expect(1)
		p.open()
		p.expect(1, 2, 3)
	})
}

func TestAClosedGuardHoldsUnstashedMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPausable(t)
		pid := p.spawn(p.self)
		pid.Tell(func(ctx *actor.Context) {
			ctx.Become(func(ctx *actor.Context) {
				if ctx.Message() != "unstash" {
					_ = ctx.Stash()
					return
				}
				ctx.Become(p.Receive)
				ctx.UnstashAll()
				p.close()
			})
		})
		for _, msg := range []any{1, 2, "unstash", 3} {
			pid.Tell(msg)
		}
		p.expect()
		p.open()
		p.expect(1, 2, 3)
	})
}

func TestTheGuardHoldsDescendantsButNoOtherActors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPausable(t)
		var child actor.PID
		p.spawn(p.self).Tell(func(ctx *actor.Context) { child, _ = ctx.Spawn("", p.self) })
		plain, err := p.sys.Spawn("", p.self)
		require.NoError(t, err)
		synctest.Wait()
		p.close()
		child.Tell("child")
		plain.Tell("plain")
		p.expect("plain")
		p.open()
		p.expect("plain", "child")
	})
}

func TestAClosedGuardHoldsStartsAndRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPausable(t)
		p.close()
		pid := p.spawn(func() actor.Actor { p.seen.Add("start"); return p })
		pid.Tell(func(ctx *actor.Context) {
			p.close()
			ctx.Fail(errors.New("broken"))
		})
		pid.Tell(1)
		p.expect()
		p.open()
		p.expect("start")
		p.open()
		p.expect("start", "start", 1)
	})
}

func TestAHeldActorCanBeStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPausable(t)
		started := p.spawn(p.self)
		p.close()
		for _, pid := range []actor.PID{started, p.spawn(p.self)} {
			pid.Tell(1)
			synctest.Wait()
			p.sys.StopActor(pid)
			synctest.Wait()
			_, _, runs := pid.Pending()
			require.False(t, runs)
		}
		p.open()
		p.expect()
	})
}
