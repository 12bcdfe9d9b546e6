package router

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/testkit"
)

func stopped(sys *actor.System, refs ...actor.PID) {
	for _, r := range refs {
		sys.StopActor(r)
	}
}

// In ten rounds each of ten routees gets ten messages, and a Broadcast reaches all.
func TestARoundRobinPoolSpreadsMessagesEvenlyAndBroadcastsToAll(t *testing.T) {
	sys := testkit.New(t)
	pool := testkit.Must(Pool(sys, "pool", 10, newEcho, RoundRobin{}))
	counts := map[string]int{}
	for _, name := range names(t, pool, 100) {
		counts[name]++
	}
	require.Len(t, counts, 10)
	for name, n := range counts {
		require.Equal(t, 10, n, name)
	}
	p := testkit.NewProbe(t, sys)
	p.Tell(pool, Broadcast{"all"})
	senders := map[actor.PID]bool{}
	for range 10 {
		r := p.NextReceived()
		require.Equal(t, "all", r.Message)
		senders[r.From] = true
	}
	require.Len(t, senders, 10)
}

// A stopped routee gets no more messages, and the router stops after its last routee.
func TestAPoolEndsWithItsLastRoutee(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		pool := testkit.Must(Pool(sys, "pool", 3, newEcho, RoundRobin{}))
		p, watched := watching(t, sys, pool)
		all := routees(t, pool)
		require.Len(t, all, 3)
		stopped(sys, all[0])
		synctest.Wait()
		require.Equal(t, all[1:], routees(t, pool))
		for _, name := range names(t, pool, 10) {
			require.NotEqual(t, "routee-1", name)
		}
		stopped(sys, all[1:]...)
		p.ExpectTerminated(watched)
	})
}

func TestAPoolMayStayEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		pool := testkit.Must(Pool(sys, "pool", 2, newEcho, RoundRobin{}, KeepEmpty{}))
		stopped(sys, routees(t, pool)...)
		synctest.Wait()
		require.Empty(t, routees(t, pool))
		require.ErrorIs(t, pool.TryTell("m"), ErrNoRoutee)
		require.Equal(t, uint64(1), sys.Dropped(actor.DropNoRoutee))
	})
}

// A pool with a resizer replaces dead routees, at most once a second.
func TestAPoolWithAResizerRefills(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		pool := testkit.Must(Pool(sys, "pool", 2, newEcho, RoundRobin{}, Resize{Lower: 2, Upper: 4}))
		first := routees(t, pool)
		stopped(sys, first...)
		synctest.Wait()
		require.Len(t, routees(t, pool), 1, "the first was replaced at once")
		time.Sleep(time.Second)
		synctest.Wait()
		second := routees(t, pool)
		require.Len(t, second, 2)
		require.NotContains(t, second, first[0])
		require.NotContains(t, second, first[1])
	})
}

// By default the failure of a routee is a failure of the router, which restarts with new
// routees.
func TestAFailingRouteeIsAFailureOfThePool(t *testing.T) {
	sys := testkit.New(t)
	var made atomic.Int64
	pool := testkit.Must(Pool(sys, "pool", 3, func() actor.Actor { made.Add(1); return &echo{} }, RoundRobin{}))
	before := routees(t, pool)
	p := testkit.NewProbe(t, sys)
	for _, r := range before {
		p.Watch(r)
	}
	pool.Tell(fail{})
	for range before {
		testkit.ExpectAs[actor.Terminated](p)
	}
	after := routees(t, pool)
	require.Len(t, after, 3)
	for _, r := range after {
		require.NotContains(t, before, r)
	}
	require.Len(t, names(t, pool, 3), 3)
	require.Equal(t, int64(6), made.Load())
}

// The router's supervisor, not the routee's, decides about a routee's failure.
func TestTheSupervisorOfThePoolDecides(t *testing.T) {
	sys := testkit.New(t)
	var cause atomic.Value
	pool := testkit.Must(Pool(sys, "pool", 3, newEcho, RoundRobin{}, RouterOptions{actor.Supervise{
		Decide: func(err error) actor.Directive { cause.Store(err); return actor.Stop },
	}}))
	p, watched := watching(t, sys, pool)
	pool.Tell(fail{})
	p.ExpectTerminated(watched)
	require.ErrorContains(t, cause.Load().(error), "told to")
}

func TestRouteesMayHaveSupervisionOfTheirOwn(t *testing.T) {
	sys := testkit.New(t)
	pool := testkit.Must(Pool(sys, "pool", 3, newEcho, RoundRobin{}, RouteeOptions{actor.Supervise{}}))
	before := routees(t, pool)
	pool.Tell(fail{})
	require.Len(t, names(t, pool, 3), 3)
	require.Equal(t, before, routees(t, pool))
}

// stillborn is an actor that fails to start.
type stillborn struct{ actor.Func }

func (stillborn) PreStart(*actor.Context) error { return errors.New("no database") }

func TestAPoolWhoseRouteesCannotStartEnds(t *testing.T) {
	sys := testkit.New(t)
	pool := testkit.Must(Pool(sys, "pool", 3, func() actor.Actor { return stillborn{} }, RoundRobin{}))
	p, watched := watching(t, sys, pool)
	p.ExpectTerminated(watched)
}

// greedy sends its parent a message when it starts.
type greedy struct{ actor.Func }

func (greedy) PreStart(ctx *actor.Context) error {
	ctx.Tell(ctx.Parent(), "started")
	return nil
}

// An actor can use a pool as soon as it has spawned it, and the routees may send to the
// parent of the pool while they start.
func TestAnActorCanUseAPoolRightAfterSpawningIt(t *testing.T) {
	sys := testkit.New(t)
	p := testkit.NewProbe(t, sys)
	parent := testkit.Must(sys.Spawn("parent", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			pool, err := Pool(ctx, "pool", 4, func() actor.Actor {
				return greedy{func(ctx *actor.Context) { p.PID().Tell(ctx.Message()) }}
			}, RoundRobin{})
			ctx.Reply(errors.Join(err))
			ctx.Forward(pool)
			_ = pool.TellFrom(GetRoutees{}, p.PID())
		})
	}))
	p.Tell(parent, "go")
	got := map[string]int{}
	for range 7 {
		switch m := p.Next().(type) {
		case Routees:
			require.Len(t, m.Refs, 4)
			got["routees"]++
			require.Equal(t, "/user/parent/pool/routee-1", m.Refs[0].Path())
		default:
			got[fmt.Sprint(m)]++
		}
	}
	require.Equal(t, map[string]int{"<nil>": 1, "go": 1, "routees": 1, "started": 4}, got)
}

// Routees can be added and removed, but one always remains.
func TestRouteesCanBeAddedToAndRemovedFromAPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		pool := testkit.Must(Pool(sys, "pool", 2, newEcho, RoundRobin{}))
		size := func(want int) []actor.PID {
			t.Helper()
			all := routees(t, pool)
			require.Len(t, all, want)
			return all
		}
		pool.Tell(AdjustPoolSize{3})
		all := size(5)
		p := testkit.NewProbe(t, sys)
		for _, r := range all {
			p.Watch(r)
		}
		pool.Tell(AdjustPoolSize{-2})
		require.Equal(t, all[:3], size(3), "the newest are removed first")
		time.Sleep(removalDelay)
		gone := []actor.PID{testkit.ExpectAs[actor.Terminated](p).Ref, testkit.ExpectAs[actor.Terminated](p).Ref}
		require.ElementsMatch(t, all[3:], gone, "and stopped")

		pool.Tell(RemoveRoutee{all[1]})
		require.Equal(t, []actor.PID{all[0], all[2]}, size(2))
		all[1].Tell("still taken")
		time.Sleep(removalDelay)
		p.ExpectTerminated(all[1])

		externalRoutee := testkit.Must(sys.Spawn("outsider", newEcho))
		pool.Tell(AddRoutee{externalRoutee})
		pool.Tell(AddRoutee{externalRoutee}) // adding it twice has no effect
		pool.Tell(AddRoutee{})               // ignored
		require.Contains(t, size(3), externalRoutee)
		require.Contains(t, names(t, pool, 3), "outsider")
		pool.Tell(RemoveRoutee{externalRoutee})
		size(2)
		time.Sleep(removalDelay)
		require.Equal(t, []string{"outsider"}, names(t, externalRoutee, 1), "the pool doesn't stop routees that it hasn't spawned")

		pool.Tell(AddRoutee{externalRoutee})
		stopped(sys, externalRoutee)
		synctest.Wait()
		size(2)
		pool.Tell(AdjustPoolSize{-100})
		require.Len(t, size(1), 1)
		pool.Tell(AdjustPoolSize{-1})
		size(1)
		synctest.Wait()
	})
}

// The bounds of a resizer also apply to requests.
func TestTheBoundsOfAResizerApplyToRequests(t *testing.T) {
	sys := testkit.New(t)
	pool := testkit.Must(Pool(sys, "pool", 1, newEcho, RoundRobin{}, Resize{Lower: 2, Upper: 4}))
	require.Len(t, routees(t, pool), 2)
	pool.Tell(AdjustPoolSize{100})
	require.Len(t, routees(t, pool), 4)
	externalRoutee := testkit.Must(sys.Spawn("outsider", newEcho))
	pool.Tell(AddRoutee{externalRoutee})
	require.NotContains(t, routees(t, pool), externalRoutee)
	pool.Tell(AdjustPoolSize{-100})
	require.Len(t, routees(t, pool), 2)
}

// With a resizer, the size stays within the bounds after any sequence of requests.
func TestTheSizeStaysWithinBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		random := rand.New(rand.NewPCG(11, 12))
		pool := testkit.Must(Pool(sys, "pool", 3, newEcho, Random{}, Resize{Lower: 2, Upper: 5, Messages: 3}))
		for range 300 {
			switch random.IntN(6) {
			case 0:
				pool.Tell(AdjustPoolSize{random.IntN(9) - 4})
			case 1:
				pool.Tell(RemoveRoutee{routees(t, pool)[0]})
			case 2:
				pool.Tell(AddRoutee{testkit.Must(sys.Spawn("", newEcho))})
			case 3:
				stopped(sys, routees(t, pool)[0])
			default:
				for range random.IntN(20) {
					pool.Tell(who{})
				}
			}
			synctest.Wait()
			time.Sleep(3 * time.Second)
			synctest.Wait()
			size := len(routees(t, pool))
			require.GreaterOrEqual(t, size, 2)
			require.LessOrEqual(t, size, 5)
		}
	})
}

// A pool with Resize grows under load and shrinks afterwards.
func TestAPoolFollowsItsLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		b := block{begun: make(chan struct{}, 100), release: make(chan struct{})}
		pool := testkit.Must(Pool(sys, "pool", 1, newEcho, RoundRobin{}, Resize{Lower: 1, Upper: 3, Queued: 2, Messages: 5}))
		for range 100 {
			pool.Tell(b)
			settle()
		}
		require.Len(t, routees(t, pool), 3)
		close(b.release)
		settle()
		for range 50 {
			pool.Tell(who{})
			settle()
		}
		require.Len(t, routees(t, pool), 1)
		time.Sleep(removalDelay)
	})
}

// AdaptiveResizer starts at the lower bound and checks the size at each interval.
func TestAnOverloadedAdaptivePoolGrowsFromItsLowerToItsUpperBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		pool := testkit.Must(Pool(sys, "pool", 9, func() actor.Actor {
			return actor.Func(func(*actor.Context) { time.Sleep(10 * time.Millisecond) })
		}, RoundRobin{}, AdaptiveResizer{Lower: 2, Upper: 8, Interval: time.Second, Chance: 1, ChanceDown: 1e-9}))
		require.Len(t, routees(t, pool), 2)
		sizes := []int{}
		for range 20 {
			for range 2000 { // more than the routees can handle until the next check
				pool.Tell("work")
			}
			time.Sleep(time.Second)
			synctest.Wait()
			sizes = append(sizes, len(routees(t, pool)))
		}
		require.True(t, slices.IsSorted(sizes), "%v", sizes)
		require.Equal(t, 8, slices.Max(sizes))
		stopped(sys, pool)
		synctest.Wait()
		time.Sleep(time.Minute)
	})
}

// After Broadcast{PoisonPill{}}, all routees handle their mailboxes, and then the router
// ends.
func TestABroadcastPoisonPillDrainsTheRouteesAndStopsThePool(t *testing.T) {
	sys := testkit.New(t)
	p := testkit.NewProbe(t, sys)
	pool := testkit.Must(Pool(sys, "pool", 3, newEcho, RoundRobin{}))
	for i := range 30 {
		p.Tell(pool, i)
	}
	pool.Tell(Broadcast{actor.PoisonPill{}})
	p.Watch(pool)
	got := map[any]bool{}
	for range 30 {
		got[p.Next()] = true
	}
	require.Len(t, got, 30)
	p.Expect(actor.Terminated{Ref: pool})
}

// A PoisonPill ends the router after the earlier messages.
func TestPoisonEndsTheRouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		b := block{begun: make(chan struct{}), release: make(chan struct{})}
		pool := testkit.Must(Pool(sys, "pool", 1, newEcho, RoundRobin{}))
		p, watched := watching(t, sys, pool)
		pool.Tell(b)
		<-b.begun
		for range 5 {
			pool.Tell("before the pill")
		}
		pool.Tell(actor.PoisonPill{})
		time.Sleep(time.Second)
		require.Zero(t, sys.Dropped(actor.DropStopped))
		_ = pool.TellFrom(GetRoutees{}, p.PID()) // queued behind the PoisonPill
		close(b.release)
		p.ExpectTerminated(watched)
		require.Equal(t, uint64(1), sys.Dropped(actor.DropStopped))
		require.ErrorIs(t, pool.TryTell("late"), actor.ErrStopped)
	})
}

// SmallestMailbox skips busy routees.
func TestASmallestMailboxPoolSkipsBusyRoutees(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		b := block{begun: make(chan struct{}), release: make(chan struct{})}
		pool := testkit.Must(Pool(sys, "pool", 3, newEcho, SmallestMailbox{}))
		settle() // until all routees have started
		for range 2 {
			pool.Tell(b)
			<-b.begun
		}
		for range 20 {
			settle()
			require.Equal(t, []string{"routee-3"}, names(t, pool, 1))
		}
		close(b.release)
	})
}

// Messages for which BroadcastIf returns true go to all routees.
func TestBroadcastIfSendsMatchingMessagesToAllRoutees(t *testing.T) {
	sys := testkit.New(t)
	for title, logic := range map[string]Logic{"picking": RoundRobin{}, "asking": ScatterGather{}, "queued": Balancing{}} {
		t.Run(title, func(t *testing.T) {
			pool := testkit.Must(Pool(sys, "", 3, newEcho, logic, BroadcastIf(func(msg any) bool { return len(msg.(string)) > 3 })))
			routees(t, pool)
			p := testkit.NewProbe(t, sys)
			p.Tell(pool, "everybody")
			for range 3 {
				p.Expect("everybody")
			}
			p.Tell(pool, "one")
			p.Expect("one")
			p.Tell(pool, 17) // the predicate panics
			p.Expect(17)
			p.Tell(pool, Keyed{"k", "everybody"})
			for range 3 {
				p.Expect("everybody")
			}
		})
	}
}

// The actor behind the router answers an Identify.
func TestIdentifyIsAnsweredByTheHead(t *testing.T) {
	sys := testkit.New(t)
	pool := testkit.Must(Pool(sys, "pool", 1, newEcho, RoundRobin{}))
	identity := testkit.Must(actor.AskAs[actor.ActorIdentity](t.Context(), pool, any(actor.Identify{ID: 3})))
	require.Equal(t, uint64(3), identity.ID)
	require.Equal(t, "/user/pool", identity.Ref.Path())
	require.NotZero(t, identity.Ref.Location().ID)
}

func TestATypedPoolSpreadsAsksOverAllItsRoutees(t *testing.T) {
	sys := testkit.New(t)
	pool := testkit.Must(PoolTyped(sys, "pool", 3, func() actor.Receiver[who] { return typedEcho{} }, RoundRobin{}))
	seen := map[string]bool{}
	for range 6 {
		seen[testkit.Must(actor.Ask(t.Context(), pool, who{}))] = true
	}
	require.Len(t, seen, 3)
	p := testkit.NewProbe(t, sys)
	require.NoError(t, pool.TellFrom(who{}, p.PID()))
	p.Next()
	ToAll(pool, who{}) // the answers have no receiver
	require.Len(t, routees(t, pool.PID()), 3)
}

type typedEcho struct{}

func (typedEcho) Receive(ctx *actor.Context, m who) { actor.Reply(ctx, m, ctx.Name()) }

// SmallestMailbox reads two fields of each routee without synchronization, while the routee changes
// them. Whatever it reads, each job must be handled exactly once. With -race, the test also fails if
// those reads lose their go:norace directives.
func TestSmallestMailboxMayInspectRouteesWhileTheyRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const jobs = 2000
		done := make(chan int, 2*jobs) // has spare capacity, so that a duplicate doesn't block a routee
		worker := actor.Func(func(ctx *actor.Context) { done <- ctx.Message().(int) })
		pool := testkit.Must(Pool(testkit.New(t), "pool", 2, func() actor.Actor { return worker }, SmallestMailbox{}))
		routees(t, pool) // until the routees have started, jobs would wait in the router instead
		for job := range jobs {
			pool.Tell(job)
		}
		synctest.Wait()
		require.Equal(t, jobs, len(done))
		handled := map[int]bool{}
		for range jobs {
			handled[<-done] = true
		}
		require.Equal(t, jobs, len(handled), "a job was handled twice, and another was lost")
	})
}

// SmallestMailbox skips routees that have failed and haven't restarted yet.
func TestSmallestMailboxPassesOverTheFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		pool := testkit.Must(Pool(sys, "pool", 3, newEcho, SmallestMailbox{}, RouteeOptions{
			actor.Supervise{Backoff: actor.Backoff{Min: time.Minute, Max: time.Minute}}}))
		all := routees(t, pool)
		all[0].Tell(fail{})
		all[2].Tell(fail{})
		synctest.Wait()
		for range 10 {
			name, err := actor.AskAs[string](t.Context(), pool, any(who{}))
			require.NoError(t, err)
			require.Equal(t, "routee-2", name)
		}
	})
}

// Every kind of Spawner can be the parent of a router.
func TestEveryKindOfSpawnerCanStartARouter(t *testing.T) {
	sys := testkit.New(t)
	spawned := make(chan actor.PID, 2)
	testkit.Must(sys.Spawn("parent", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			spawned <- testkit.Must(Pool(ctx, "own", 2, newEcho, RoundRobin{}))
			spawned <- testkit.Must(Pool(ctx.Group(actor.Supervise{}), "grouped", 2, newEcho, RoundRobin{}))
		})
	})).Tell("go")
	for path, pool := range map[string]actor.PID{
		"/system/pool":     testkit.Must(Pool(access.Spawner(sys), "pool", 2, newEcho, RoundRobin{})),
		"/user/pool":       testkit.Must(Pool(sys, "pool", 2, newEcho, RoundRobin{})),
		"/user/parent/own": <-spawned, "/user/parent/grouped": <-spawned,
	} {
		require.Equal(t, path, pool.Path())
		require.Len(t, routees(t, pool), 2)
	}
}

func TestInvalidRoutersAreRefused(t *testing.T) {
	sys := testkit.New(t)
	testkit.Must(Pool(sys, "taken", 1, newEcho, RoundRobin{}))
	for _, test := range []struct {
		title string
		spawn func() (actor.PID, error)
		want  string
	}{
		{"no routees", func() (actor.PID, error) { return Pool(sys, "a", 0, newEcho, RoundRobin{}) }, "pool of 0 routees"},
		{"too many", func() (actor.PID, error) { return Pool(sys, "a", maxRoutees+1, newEcho, RoundRobin{}) }, "must be 1 to"},
		{"no factory", func() (actor.PID, error) { return Pool(sys, "a", 1, nil, RoundRobin{}) }, "no factory"},
		{"no logic", func() (actor.PID, error) { return Pool(sys, "a", 1, newEcho, nil) }, "no logic"},
		{"a pointer to a logic", func() (actor.PID, error) { return Pool(sys, "a", 1, newEcho, &RoundRobin{}) }, "not a pointer"},
		{"a nil pointer to a logic", func() (actor.PID, error) { return Pool(sys, "a", 1, newEcho, (*Balancing)(nil)) }, "not a pointer"},
		{"a nil option", func() (actor.PID, error) { return Pool(sys, "a", 1, newEcho, RoundRobin{}, nil) }, "option 1 is nil"},
		{"no function to broadcast by", func() (actor.PID, error) {
			return Pool(sys, "a", 1, newEcho, RoundRobin{}, BroadcastIf(nil))
		}, "option 1 is nil"},
		{"no parent", func() (actor.PID, error) { return Pool(nil, "a", 1, newEcho, RoundRobin{}) }, "no parent"},
		{"a nil parent", func() (actor.PID, error) { return Pool((*actor.System)(nil), "a", 1, newEcho, RoundRobin{}) }, "no parent"},
		{"options of routees that contradict", func() (actor.PID, error) {
			return Pool(sys, "a", 1, newEcho, RoundRobin{}, RouteeOptions{actor.Pinned{}, actor.Dedicated{}})
		}, "RouteeOptions: Dedicated and Pinned"},
		{"options of the head that make no sense", func() (actor.PID, error) {
			return Pool(sys, "a", 1, newEcho, RoundRobin{}, RouterOptions{actor.Bounded(-1)})
		}, "RouterOptions: Bounded"},
		{"no source", func() (actor.PID, error) { return Group(sys, "a", nil, RoundRobin{}) }, "no source"},
		{"name taken", func() (actor.PID, error) { return Pool(sys, "taken", 1, newEcho, RoundRobin{}) }, "name is taken"},
		{"bad name", func() (actor.PID, error) { return Pool(sys, "a/b", 1, newEcho, RoundRobin{}) }, "bad actor name"},
		{"bad parent", func() (actor.PID, error) { return Pool(&factoryRecorder{}, "a", 1, newEcho, RoundRobin{}) }, "*actor.Context or its Group"},
		{"two resizers", func() (actor.PID, error) {
			return Pool(sys, "a", 1, newEcho, RoundRobin{}, Resize{}, AdaptiveResizer{})
		}, "2 resizers"},
		{"bad resizer", func() (actor.PID, error) { return Pool(sys, "a", 1, newEcho, RoundRobin{}, Resize{Lower: -1}) }, "Resize.Lower"},
		{"balancing with a resizer", func() (actor.PID, error) { return Pool(sys, "a", 1, newEcho, Balancing{}, Resize{}) }, "has no resizer"},
		{"balancing group", func() (actor.PID, error) { return Group(sys, "a", Refs{}, Balancing{}) }, "for pools"},
		{"negative queue", func() (actor.PID, error) { return Pool(sys, "a", 1, newEcho, Balancing{QueueMax: -1}) }, "QueueMax"},
		{"group with a resizer", func() (actor.PID, error) { return Group(sys, "a", Refs{}, RoundRobin{}, Resize{}) }, "for pools"},
		{"virtual nodes", func() (actor.PID, error) { return Group(sys, "a", Refs{}, ConsistentHash{VirtualNodes: -1}) }, "VirtualNodes"},
		{"time to answer", func() (actor.PID, error) { return Group(sys, "a", Refs{}, ScatterGather{Within: -1}) }, "ScatterGather.Within"},
		{"time to the next", func() (actor.PID, error) { return Group(sys, "a", Refs{}, TailChopping{Every: -1}) }, "TailChopping.Every"},
		{"nil function", func() (actor.PID, error) { return Group(sys, "a", Refs{}, Custom(nil)) }, "Custom is nil"},
	} {
		t.Run(test.title, func(t *testing.T) {
			pid, err := test.spawn()
			require.ErrorContains(t, err, test.want)
			require.True(t, pid.IsZero())
			require.Zero(t, sys.RefAt("", "/user/a").PID().Location().ID)
		})
	}
}

// Senders may still use the previous routing table for a moment after a routee is removed.
func TestARemovedRouteeHandlesLateMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		pool := testkit.Must(Pool(sys, "pool", 2, newEcho, RoundRobin{}))
		last := routees(t, pool)[1]
		pool.Tell(AdjustPoolSize{Change: -1})
		require.Len(t, routees(t, pool), 1)
		require.Equal(t, []string{"routee-2"}, names(t, last, 1))
		time.Sleep(2 * removalDelay)
		p := testkit.NewProbe(t, sys)
		p.Watch(last)
		p.ExpectTerminated(last)
	})
}

func TestAPoolThatFailsWhileItDrainsStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		b := block{begun: make(chan struct{}), release: make(chan struct{})}
		pool := testkit.Must(Pool(sys, "pool", 1, newEcho, RoundRobin{}))
		p, watched := watching(t, sys, pool)
		pool.Tell(b)
		<-b.begun
		pool.Tell(fail{})
		pool.Tell(actor.PoisonPill{})
		settle()
		close(b.release)
		p.ExpectTerminated(watched)
	})
}

func TestACustomLogicThatPanicsDoesNotRestartThePool(t *testing.T) {
	sys := testkit.New(t)
	pool := testkit.Must(Pool(sys, "pool", 2, newEcho, Custom(func(routees []actor.PID) Picker {
		if len(routees) == 3 {
			panic("three")
		}
		return &roundRobin{routees: routees}
	})))
	before := routees(t, pool)
	pool.Tell(AdjustPoolSize{Change: 1})
	require.Equal(t, before, routees(t, pool)[:2])
	require.ErrorIs(t, pool.TryTell("lost"), ErrNoRoutee)
	pool.Tell(AdjustPoolSize{Change: 1})
	require.Len(t, routees(t, pool), 4)
	require.Len(t, names(t, pool, 1), 1)
}
