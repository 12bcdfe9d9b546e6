package ticks_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// moved is the result of stopping a subject's node.
type moved struct {
	books                    // the successor's state
	took       time.Duration // from the stop of the node to that of the subject
	coldStarts int           // warnings about cold starts
	dropped    int           // warnings about callbacks that haven't run
}

// leave runs each program in all kinds of actor, stops its node gracefully, and checks the result.
func leave(t *testing.T, programs map[string]func() program, check func(t *testing.T, got moved)) {
	for title, newProgram := range programs {
		for _, kind := range kinds {
			t.Run(title+"/"+string(kind), func(t *testing.T) {
				t.Parallel()
				s := &stage{kind: kind, newProgram: newProgram}
				onStage(t, s, func(t *testing.T, first, second *host) {
					first.subject(0).Tell(request{})
					time.Sleep(10 * ms)
					began := time.Now()
					s.Stop(first.Cluster)
					took := s.observed().stopped.Sub(began)
					check(t, moved{books: second.booksOf(0), took: took, coldStarts: s.coldStarts(), dropped: s.droppedCallbacks()})
				})
			})
		}
	}
}

func requireWarm(t *testing.T, got moved) {
	require.True(t, got.Started, "the successor has started cold")
	require.Zero(t, got.Open, "calls without a callback")
	require.Zero(t, got.coldStarts+got.dropped, "warnings")
}

// requireFinished also requires that the move has waited for all calls.
func requireFinished(t *testing.T, got moved) {
	requireWarm(t, got)
	require.Zero(t, got.Cut, "calls that ended with ErrMoved")
}

// every returns a program that runs onTick periodically, and onRequest for the request.
func every(period time.Duration, onTick, onRequest func(*subject, *actor.Context)) program {
	return func(s *subject, ctx *actor.Context, msg any) {
		switch msg.(type) {
		case start:
			ctx.AtFixedRate(period, tick{})
		case tick:
			onTick(s, ctx)
		case request:
			if onRequest != nil {
				onRequest(s, ctx)
			}
		}
	}
}

func calling(d time.Duration) func(*subject, *actor.Context) {
	return func(s *subject, ctx *actor.Context) { s.call(ctx, d) }
}

func overlappingCalls() program { return every(40*ms, calling(150*ms), nil) }

// sweeper keeps the calls that a program cancels when they are a second old.
type sweeper struct {
	calls []actor.Work
	began []time.Time
}

func (w *sweeper) add(s *subject, ctx *actor.Context) {
	w.calls, w.began = append(w.calls, s.call(ctx, untilCancelled)), append(w.began, ctx.Now())
}

func (w *sweeper) sweep(ctx *actor.Context) {
	for len(w.calls) > 0 && ctx.Now().Sub(w.began[0]) >= time.Second {
		w.calls[0].Cancel()
		w.calls, w.began = w.calls[1:], w.began[1:]
	}
}

// startsAndSweeps has one timer that both starts calls and ends them, so it needs its held ticks.
func startsAndSweeps() program {
	var w sweeper
	return every(300*ms, func(s *subject, ctx *actor.Context) {
		w.sweep(ctx)
		w.add(s, ctx)
	}, nil)
}

func TestCallsThatOverlapEndBeforeTheStateMoves(t *testing.T) {
	leave(t, map[string]func() program{
		"a repeating timer": overlappingCalls,
		"a tick sets the next timer before its call": func() program {
			return func(s *subject, ctx *actor.Context, msg any) {
				if msg != (request{}) {
					ctx.AfterKey("next", 40*ms, tick{})
					s.call(ctx, 150*ms)
				}
			}
		},
		"a tick's callback starts a second call": func() program {
			return every(40*ms, func(s *subject, ctx *actor.Context) { s.call(ctx, 150*ms, func() { s.call(ctx, 150*ms) }) }, nil)
		},
		"each ReceiveTimeout sets the timeout again": func() program {
			return func(s *subject, ctx *actor.Context, _ any) {
				ctx.SetReceiveTimeout(40 * ms)
				s.call(ctx, 150*ms)
			}
		},
		"a child ends during the move": func() program {
			return func(s *subject, ctx *actor.Context, msg any) {
				switch msg.(type) {
				case request:
					child, _ := ctx.Spawn("", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
					ctx.Watch(child)
					s.call(ctx, time.Second, func() { ctx.Stop(child) })
					s.call(ctx, 1100*ms)
				case actor.Terminated:
					s.call(ctx, 300*ms)
				}
			}
		},
	}, func(t *testing.T, got moved) {
		requireFinished(t, got)
		require.Positive(t, got.Answered)
		require.Less(t, got.took, 3*time.Second)
	})
}

func TestTicksContinueWhileTheMoveNeedsThem(t *testing.T) {
	flush := func(s *subject) func() { return func() { s.Flushed = true } }
	leave(t, map[string]func() program{
		"each timer starts one more call, even if two have the same type": func() program {
			var due [2]bool
			return func(s *subject, ctx *actor.Context, msg any) {
				switch m := msg.(type) {
				case start:
					ctx.Every(40*ms, 0)
					ctx.Schedule(actor.Schedule{First: 5500 * ms, Every: time.Second}, 1)
				case request:
					due = [2]bool{true, true}
				case int:
					s.call(ctx, 2*time.Second)
					due[m] = false
					s.Flushed = due == [2]bool{}
				}
			}
		},
		"a request's work waits for the fortieth tick": func() program {
			var waiting actor.Work
			left := -1
			return every(50*ms, func(s *subject, ctx *actor.Context) {
				s.call(ctx, 150*ms)
				left--
				if left == 0 {
					waiting.Cancel()
				}
			}, func(s *subject, ctx *actor.Context) { waiting, left = s.call(ctx, untilCancelled, flush(s)), 40 })
		},
		"a stashed request waits for the sixth tick": func() program {
			left := -1
			return every(100*ms, func(s *subject, ctx *actor.Context) {
				s.call(ctx, 150*ms)
				left--
				if left == 0 {
					ctx.UnstashAll()
				}
			}, func(s *subject, ctx *actor.Context) {
				s.Flushed = left == 0
				if !s.Flushed {
					left = 6
					_ = ctx.Stash()
				}
			})
		},
		"a tick sets a timeout for its call": func() program {
			return every(300*ms, func(s *subject, ctx *actor.Context) {
				ctx.After(time.Second, expired{s.call(ctx, untilCancelled, flush(s))})
			}, nil)
		},
		"a timer that starts no call sets itself again": func() program {
			var w sweeper
			return func(s *subject, ctx *actor.Context, msg any) {
				switch msg.(type) {
				case start:
					ctx.Every(300*ms, tick{})
					ctx.After(100*ms, otherTick{})
				case tick:
					w.add(s, ctx)
				case otherTick:
					w.sweep(ctx)
					s.Flushed = true
					ctx.After(100*ms, otherTick{})
				}
			}
		},
	}, func(t *testing.T, got moved) {
		requireFinished(t, got)
		require.True(t, got.Flushed)
	})
}

// lateRefresh calls refresh from a timer that fires while a request delays the move.
func lateRefresh(refresh func(*subject, *actor.Context)) program {
	return func(s *subject, ctx *actor.Context, msg any) {
		switch msg.(type) {
		case request:
			s.call(ctx, 3*time.Second)
			ctx.After(2500*ms, tick{})
		case tick:
			refresh(s, ctx)
		}
	}
}

// alternating starts a call at every second tick. Its two messages set each other's timers.
func alternating(first, second any) program {
	return func(s *subject, ctx *actor.Context, msg any) {
		switch msg {
		case start{}, first:
			s.call(ctx, 150*ms)
			ctx.After(20*ms, second)
		case second:
			ctx.After(20*ms, first)
		}
	}
}

// neverFinishing lists the programs whose timers keep a call open for longer than a move waits.
var neverFinishing = map[string]func() program{
	"slow calls overlap":                   func() program { return every(3*time.Second, calling(7*time.Second), nil) },
	"a very slow call begins in the move":  func() program { return lateRefresh(calling(20 * time.Second)) },
	"only its own timer ends a call":       startsAndSweeps,
	"a timer alternates between two types": func() program { return alternating(tick{}, otherTick{}) },
	"each callback starts the next call": func() program {
		return func(s *subject, ctx *actor.Context, msg any) {
			var poll func()
			poll = func() {
				if s.Cut == 0 {
					s.call(ctx, 150*ms, poll)
				}
			}
			switch msg.(type) {
			case start:
				ctx.After(ms, tick{})
			case tick:
				poll()
			}
		}
	},
}

func TestCallsThatDontEndInTimeAreCutOffAndTheStateMoves(t *testing.T) {
	leave(t, neverFinishing, func(t *testing.T, got moved) {
		requireWarm(t, got)
		require.Positive(t, got.Cut)
	})
}

func TestSmallChangesLetTheCallsOfThoseActorsFinish(t *testing.T) {
	type phase int
	leave(t, map[string]func() program{
		"a tick is skipped while a slow call is open": func() program {
			return every(3*time.Second, func(s *subject, ctx *actor.Context) {
				if s.Open == 0 {
					s.call(ctx, 7*time.Second)
				}
			}, nil)
		},
		"a very slow call has a timeout": func() program {
			return lateRefresh(func(s *subject, ctx *actor.Context) { ctx.After(4*time.Second, expired{s.call(ctx, 20*time.Second)}) })
		},
		"each call has a timer that ends it": func() program {
			return every(300*ms, func(s *subject, ctx *actor.Context) { ctx.After(time.Second, expired{s.call(ctx, untilCancelled)}) }, nil)
		},
		"a timer alternates between two values of one type": func() program { return alternating(phase(0), phase(1)) },
		"each callback sets a timer for the next call": func() program {
			return func(s *subject, ctx *actor.Context, msg any) {
				if msg != (request{}) {
					s.call(ctx, 150*ms, func() { ctx.After(0, tick{}) })
				}
			}
		},
	}, requireFinished)
}

// delegate is a child actor that runs a program in place of its parent.
type delegate struct{ subject }

func (d *delegate) Receive(ctx *actor.Context, msg any) {
	d.subject.Receive(ctx, msg)
	ctx.Tell(ctx.Parent(), d.Answered)
}

// A move doesn't wait for an actor's children, so this one change helps every such program.
func TestAChildThatMakesTheCallsLetsThoseActorsMoveQuickly(t *testing.T) {
	programs := map[string]func() program{}
	for title, newProgram := range neverFinishing {
		programs[title] = func() program {
			var child actor.Ref[any]
			return func(s *subject, ctx *actor.Context, msg any) {
				switch m := msg.(type) {
				case start:
					child, _ = actor.SpawnTyped(ctx, "", func() actor.Receiver[any] {
						return &delegate{subject{run: newProgram(), stage: &stage{}}}
					})
					child.Tell(m)
				case request:
					child.Tell(m)
				case int:
					s.Answered, s.Flushed = m, true
				}
			}
		}
	}
	leave(t, programs, func(t *testing.T, got moved) {
		requireFinished(t, got)
		require.True(t, got.Flushed, "the child's results are part of the state")
		require.Less(t, got.took, 2*time.Second)
	})
}

// stateless hides the WarmState method of a subject.
type stateless struct{ subject *subject }

func (s stateless) Receive(ctx *actor.Context, msg any) { s.subject.Receive(ctx, msg) }
func (s stateless) PostStop(ctx *actor.Context)         { s.subject.PostStop(ctx) }

func TestAnActorWithoutAWarmStateKeepsItsTicksAndIgnoresTheirCalls(t *testing.T) {
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			s := &stage{kind: kind, newProgram: startsAndSweeps, stateless: true}
			onStage(t, s, func(t *testing.T, first, _ *host) {
				began := time.Now()
				s.Stop(first.Cluster)
				require.Less(t, s.observed().stopped.Sub(began), 3*time.Second)
				require.Zero(t, s.coldStarts())
			})
		})
	}
}

func TestAnActorThatStopsItselfDuringTheMoveWithACallOpenStaysWarm(t *testing.T) {
	leave(t, map[string]func() program{"in a callback": func() program {
		return every(40*ms, calling(150*ms), func(s *subject, ctx *actor.Context) {
			s.call(ctx, 3*time.Second, func() { ctx.Stop(ctx.Self().PID()) })
		})
	}}, func(t *testing.T, got moved) {
		requireWarm(t, got)
		require.Positive(t, got.Cut)
	})
}

func TestAnActorThatStopsItselfInItsLastCallbackStaysWarm(t *testing.T) {
	leave(t, map[string]func() program{"after two calls": func() program {
		return func(s *subject, ctx *actor.Context, msg any) {
			if msg != (request{}) {
				return
			}
			for _, d := range []time.Duration{2 * time.Second, 3 * time.Second} {
				s.call(ctx, d, func() {
					if s.Open == 0 {
						ctx.Stop(ctx.Self().PID())
					}
				})
			}
		}
	}}, func(t *testing.T, got moved) { require.Equal(t, books{Started: true, Answered: 2}, got.books) })
}
