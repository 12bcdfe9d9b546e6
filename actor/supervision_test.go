package actor_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// A killed actor stops by default, and restarts if its supervision says so.
func TestKillStopsAnActorUnlessItsSupervisionRestartsIt(t *testing.T) {
	sys := newSystem(t)
	r := newRecorder()
	always := actor.Supervise{Decide: func(error) actor.Directive { return actor.Restart }}
	pid, err := sys.Spawn("again", func() actor.Actor { return &hooked{r: r} }, always)
	require.NoError(t, err)
	pid.Tell(actor.Kill{})
	pid.Tell("still there")
	require.Equal(t, []any{"PreStart", "PostStop", "PreStart", "still there"}, r.next(t, 4))

	pid, err = sys.Spawn("once", func() actor.Actor { return &hooked{r: r} })
	require.NoError(t, err)
	pid.Tell(actor.Kill{})
	require.Equal(t, []any{"PreStart", "PostStop"}, r.next(t, 2)[4:])
}

// The descendants of a failed actor wait until its supervisor has decided.
func TestDescendantsOfAFailedActorWait(t *testing.T) {
	sys := newSystem(t)
	r := newRecorder()
	deciding, decide := make(chan struct{}), make(chan struct{})
	leaves := make(chan actor.PID, 1)
	boss := spawn(t, sys, "boss", func(ctx *actor.Context) {
		_, err := ctx.Spawn("middle", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				if err, failing := ctx.Message().(error); failing {
					ctx.Fail(err)
					return
				}
				leaf, err := ctx.Spawn("leaf", func() actor.Actor { return r })
				require.NoError(t, err)
				leaves <- leaf
			})
		}, actor.Supervise{Decide: func(error) actor.Directive {
			close(deciding)
			<-decide
			return actor.Resume
		}})
		require.NoError(t, err)
		ctx.Child("middle").Tell("spawn")
		ctx.Child("middle").Tell(errors.New("boom"))
	})
	boss.Tell("")
	leaf := <-leaves
	<-deciding
	leaf.Tell("ping")
	require.EqualValues(t, 0, r.count())
	close(decide)
	require.Equal(t, []any{"ping"}, r.next(t, 1))
}

// The result of work waits while an ancestor of the actor has failed, and arrives when that
// ancestor is resumed.
func TestResultsWaitWhileAnAncestorHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := newSystem(t)
		r := newRecorder()
		work, decide := make(chan struct{}), make(chan struct{})
		middle := spawn(t, sys, "middle", func(ctx *actor.Context) { act(ctx, func(string) {}) },
			actor.Supervise{Decide: func(error) actor.Directive { <-decide; return actor.Resume }})
		turn(t, middle, func(ctx *actor.Context) {
			spawn(t, ctx, "leaf", func(ctx *actor.Context) {
				actor.Go(ctx, func(context.Context) (any, error) { <-work; return nil, nil }, func(any, error) { r.add("result") })
			}).Tell("begin")
		})
		middle.Tell(errBoom)
		synctest.Wait()
		close(work)
		synctest.Wait()
		require.Zero(t, r.count())
		close(decide)
		synctest.Wait()
		require.Equal(t, 1, r.count())
	})
}

// A failure that is escalated to a guardian ends the system.
func TestEscalationToTheGuardianEndsTheSystem(t *testing.T) {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
	require.NoError(t, err)
	spawn(t, sys, "x", func(ctx *actor.Context) { ctx.Fail(errors.New("worst")) },
		actor.Supervise{Decide: func(error) actor.Directive { return actor.Escalate }}).Tell("")
	<-sys.Stopped().Done()
	require.NoError(t, sys.Stop(context.Background()))
}

// A watcher that doesn't handle a Terminated stops too.
func TestAnUnhandledTerminatedStopsTheWatcher(t *testing.T) {
	sys := newSystem(t)
	r := newRecorder()
	other := spawn(t, sys, "other", func(*actor.Context) {})
	pid := spawn(t, sys, "pact", func(ctx *actor.Context) {
		if ctx.Message() == "watch" {
			ctx.Watch(other)
			ctx.Stop(other)
			return
		}
		ctx.Unhandled()
	})
	spawn(t, sys, "observer", func(ctx *actor.Context) {
		if m, ok := ctx.Message().(actor.Terminated); ok {
			r.add(m.Ref)
			return
		}
		ctx.Watch(pid)
		ctx.Tell(pid, "watch")
	}).Tell("")
	require.Equal(t, []any{pid}, r.next(t, 1))
}

func TestBackoffDelaysTheRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := newSystem(t)
		var starts []time.Duration
		begun, fails := time.Now(), 0
		done := make(chan struct{})
		_, err := sys.Spawn("x", func() actor.Actor {
			starts = append(starts, time.Since(begun))
			fails++
			if fails == 4 {
				close(done)
				return actor.Func(func(*actor.Context) {})
			}
			panic("not yet")
		}, actor.Supervise{Backoff: actor.Backoff{Min: time.Second, Max: 3 * time.Second}})
		require.NoError(t, err)
		<-done
		for i, least := range []time.Duration{0, 1, 3, 6} {
			require.GreaterOrEqual(t, starts[i], least*time.Second)
			require.LessOrEqual(t, starts[i], least*time.Second*6/5)
		}
	})
}

// When the parent handles a child's Terminated, the child's name is free again.
func TestNameIsFreeWhenTerminatedComes(t *testing.T) {
	sys := newSystem(t)
	r := newRecorder()
	child := func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { ctx.Stop(ctx.Self()) })
	}
	left := 500
	spawn(t, sys, "parent", func(ctx *actor.Context) {
		pid, err := ctx.Spawn("child", child)
		if err != nil {
			r.add(err)
			return
		}
		left--
		if left == 0 {
			r.add("done")
			return
		}
		ctx.Watch(pid)
		pid.Tell("stop")
	}).Tell("")
	require.Equal(t, []any{"done"}, r.next(t, 1))
}

// parentSpawning spawns a child whenever it starts. Its first start fails, before or after that.
type parentSpawning struct {
	starts *int
	early  bool
	spawn  func(ctx *actor.Context)
}

func (p parentSpawning) PreStart(ctx *actor.Context) error {
	*p.starts++
	if *p.starts > 1 || !p.early {
		p.spawn(ctx)
	}
	if *p.starts == 1 {
		return errBoom
	}
	return nil
}

func (parentSpawning) Receive(*actor.Context) {}

// An actor that starts while an ancestor has failed may have children. They work when the ancestor is
// resumed.
func TestChildrenBornWhileAnAncestorHasFailedWorkAfterItResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := newSystem(t)
		r := newRecorder()
		top := spawn(t, sys, "top", func(ctx *actor.Context) { act(ctx, func(string) {}) },
			actor.Supervise{Decide: func(error) actor.Directive { time.Sleep(2 * time.Second); return actor.Resume }})
		var leaf actor.PID
		starts := 0
		turn(t, top, func(ctx *actor.Context) {
			_, err := ctx.Spawn("middle", func() actor.Actor {
				return parentSpawning{&starts, true, func(ctx *actor.Context) {
					leaf = spawn(t, ctx, "leaf", func(ctx *actor.Context) { r.add(ctx.Message()) })
				}}
			}, actor.Supervise{Backoff: actor.Backoff{Min: time.Second}})
			require.NoError(t, err)
		})
		top.Tell(errBoom)
		time.Sleep(1500 * time.Millisecond)
		synctest.Wait()
		require.Equal(t, 2, starts)
		leaf.Tell("ping")
		synctest.Wait()
		require.Zero(t, r.count())
		time.Sleep(time.Second)
		synctest.Wait()
		require.Equal(t, 1, r.count())
	})
}

// A start that has failed leaves no children behind, whatever the supervisor decides.
func TestAFailedStartLeavesNoChildren(t *testing.T) {
	for _, d := range []actor.Directive{actor.Restart, actor.Resume} {
		synctest.Test(t, func(t *testing.T) {
			sys := newSystem(t)
			starts := 0
			var children []actor.PID
			_, err := sys.Spawn("parent", func() actor.Actor {
				return parentSpawning{&starts, false, func(ctx *actor.Context) {
					children = append(children, spawn(t, ctx, "child", func(ctx *actor.Context) { ctx.Reply(ctx.Message()) }))
				}}
			}, actor.Supervise{Decide: func(error) actor.Directive { return d }})
			require.NoError(t, err)
			synctest.Wait()
			require.Len(t, children, 2)
			require.Equal(t, 2, starts)
			alive := 0
			for a := range sys.Tree() {
				if a.Depth > 0 {
					alive++
				}
			}
			require.Equal(t, 2, alive)
			answer, err := actor.AskAs[string](t.Context(), children[1], any("ping"))
			require.NoError(t, err)
			require.Equal(t, "ping", answer)
		})
	}
}
