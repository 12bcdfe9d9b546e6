package components_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// Chore is a numbered job. The answer is the address of the worker's node.
type Chore struct {
	actor.Returns[string]
	N     int
	Takes time.Duration
	Fails bool
}

// workshop is a service with workers on the nodes that have the role "host".
type workshop struct {
	*simtest.World
	service   *troupetest.Simulation
	config    troupe.WorkersConfig
	stashes   bool                                       // a worker runs one chore in actor.Go, and stashes the others
	intercept func(*actor.Context, Chore) (handled bool) // may be nil

	unready, cannotStart map[string]error // keyed by node address
	refs                 map[string]actor.Ref[Chore]
	done                 map[string][]int // numbers of the finished chores, keyed by worker
}

type choreWorker struct {
	*workshop
	busy bool
}

func (c *choreWorker) PreStart(ctx *actor.Context) error { return c.cannotStart[ctx.System().Addr()] }

func (c *choreWorker) Receive(ctx *actor.Context, m Chore) {
	sys := ctx.System()
	work := func(context.Context) (struct{}, error) {
		if m.Takes == 0 {
			return struct{}{}, nil
		}
		return struct{}{}, await.Sleep(context.Background(), sys, m.Takes)
	}
	finish := func(struct{}, error) {
		c.done[ctx.Self().String()] = append(c.done[ctx.Self().String()], m.N)
		if !ctx.Sender().IsZero() {
			actor.Reply(ctx, m, sys.Addr())
		}
		c.busy = false
		ctx.UnstashAll()
	}
	switch {
	case c.intercept != nil && c.intercept(ctx, m):
	case m.Fails:
		ctx.Abort(errors.New("a bad chore"))
	case !c.stashes:
		finish(work(ctx))
	case c.busy:
		require.NoError(c.T(), ctx.Stash())
	default:
		c.busy = true
		actor.Go(ctx, work, finish)
	}
}

func newWorkshop(w *simtest.World, config troupe.WorkersConfig) *workshop {
	w.SetSwarm(simtest.Swarm{LatencyBase: 200 * time.Microsecond})
	s := &workshop{
		World: w, config: config, unready: map[string]error{}, cannotStart: map[string]error{},
		refs: map[string]actor.Ref[Chore]{}, done: map[string][]int{},
	}
	s.service = troupetest.Simulate(w, func(n *troupe.Node) (err error) {
		addr := n.System().Addr()
		n.Cluster().ReadyWhen("test", func() error { return s.unready[addr] })
		if err := n.Register(troupe.Named[Chore]("test.Chore.v1")); err != nil {
			return err
		}
		newWorker := func() actor.Receiver[Chore] { return &choreWorker{workshop: s} }
		if addr == "old:2551" { // this node's program doesn't use Workers yet, so it can't decode queries
			_, err = router.PoolTyped(n.System(), "chores", 2, newWorker, router.RoundRobin{})
			return err
		}
		s.refs[addr], err = troupe.Workers(n, "chores", "host", newWorker, s.config)
		return err
	})
	return s
}

// open starts a front node f, and hosts with the given names.
func (s *workshop) open(names ...string) (front *simtest.Node, hosts []*simtest.Node) {
	front = s.service.Add("f")
	for _, name := range names {
		hosts = append(hosts, s.service.Add(name, "host"))
	}
	s.Until("all are up", time.Minute, s.AllUp(s.Nodes()...))
	s.Run(3 * time.Second)
	return front, hosts
}

// tell sends the chores with the numbers from first to last.
func (s *workshop) tell(from *simtest.Node, first, last int, takes time.Duration) {
	from.Do(func() {
		for n := first; n <= last; n++ {
			s.refs[from.Addr()].Tell(Chore{N: n, Takes: takes})
		}
	})
}

func (s *workshop) ask(from *simtest.Node) (host string, err error) {
	from.Do(func() { host, err = actor.Ask(context.Background(), s.refs[from.Addr()], Chore{}) })
	return host, err
}

// answering returns the hosts that answer a series of asks.
func (s *workshop) answering(from *simtest.Node) (hosts []string) {
	for range 12 {
		host, err := s.ask(from)
		require.NoError(s.T(), err)
		hosts = append(hosts, host)
		s.Run(10 * time.Millisecond)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

func (s *workshop) finished() (count int) {
	for _, chores := range s.done {
		count += len(chores)
	}
	return count
}

func (s *workshop) awaitFinished(count int, within time.Duration) {
	s.Until(fmt.Sprint(count, " chores are done"), within, simtest.That(func() bool { return s.finished() == count }))
}

func (s *workshop) hasFinding(n *simtest.Node, rule string) (found bool) {
	n.Do(func() {
		found = slices.ContainsFunc(doctor.Examine(n.Cluster()), func(f doctor.Finding) bool { return f.Rule == rule })
	})
	return found
}

func TestABurstOfJobsPassesBusyWorkersOnAllNodes(t *testing.T) {
	for name, logic := range map[string]router.Logic{"default": nil, "balancing": router.Balancing{}} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 2, Logic: logic})
				front, _ := s.open("a", "b")
				s.tell(front, 1, 3, 20*time.Second)
				s.tell(front, 4, 43, 50*time.Millisecond)
				s.awaitFinished(40, 3*time.Second)
				s.awaitFinished(43, time.Minute)
			})
		})
	}
}

func TestARouterAvoidsWorkersThatAnotherRouterHasOccupied(t *testing.T) {
	for name, stashes := range map[string]bool{"in Receive": false, "in actor.Go": true} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 2})
				s.stashes = stashes
				front, hosts := s.open("a", "b")
				s.tell(hosts[0], 1, 3, 10*time.Second)
				w.Run(200 * time.Millisecond)
				require.Len(w.T(), s.answering(front), 1)
				w.Run(11 * time.Second)
				require.Len(w.T(), s.answering(front), 2)
			})
		})
	}
}

func TestBroadcastsAndKeysKeepTheirPlaceAmongWaitingJobs(t *testing.T) {
	for _, hosts := range [][]string{{"a"}, {"a", "b"}} {
		t.Run(fmt.Sprint(len(hosts), " hosts"), func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 2})
				front, _ := s.open(hosts...)
				workers := s.refs[front.Addr()]
				s.tell(front, 1, 20, 30*time.Millisecond)
				front.Do(func() {
					router.ToAll(workers, Chore{N: 21})
					for n := 22; n <= 30; n++ {
						workers.PID().Tell(router.Keyed{Key: "ada", Message: Chore{N: n, Takes: time.Millisecond}})
					}
				})
				s.tell(front, 31, 50, 30*time.Millisecond)
				s.awaitFinished(49+2*len(hosts), 5*time.Second)
				for _, chores := range s.done {
					require.IsIncreasing(w.T(), chores)
					require.Contains(w.T(), chores, 21)
					if slices.Contains(chores, 22) {
						require.Subset(w.T(), chores, []int{23, 24, 25, 26, 27, 28, 29, 30})
					}
				}
			})
		})
	}
}

func TestAFailedWorkerHoldsNoJobsDuringItsBackoff(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		slow := router.RouteeOptions{actor.Supervise{Backoff: actor.Backoff{Min: 10 * time.Second}}}
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 2, Options: []router.Option{slow}})
		front, _ := s.open("a")
		front.Do(func() { s.refs[front.Addr()].Tell(Chore{Fails: true}) })
		s.tell(front, 1, 10, time.Millisecond)
		s.awaitFinished(10, time.Second)
		w.Run(15 * time.Second)
	})
}

func TestTheBoundOfAWorkersMailboxStillApplies(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1, Options: []router.Option{router.RouteeOptions{actor.Bounded(3)}}})
		front, hosts := s.open("a")
		s.tell(front, 1, 1, time.Second)
		w.Run(100 * time.Millisecond)
		s.tell(front, 2, 10, 0)
		s.awaitFinished(4, 2*time.Second)
		require.EqualValues(w.T(), 6, hosts[0].System().Dropped(actor.DropMailboxFull))
	})
}

func TestWaitingJobsShowAsABacklog(t *testing.T) {
	for _, hosts := range [][]string{{"a"}, {"a", "b"}} {
		t.Run(fmt.Sprint(len(hosts), " hosts"), func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 2})
				front, _ := s.open(hosts...)
				s.tell(front, 1, 15, time.Second)
				w.Run(500 * time.Millisecond)
				waiting := 0
				for _, n := range w.Nodes() {
					n.Do(func() {
						for info := range n.System().Backlogs(1) {
							if strings.HasPrefix(info.Path, "/user/chores") {
								waiting += info.Waiting
							}
						}
					})
				}
				require.Equal(w.T(), 15-2*len(hosts), waiting)
				s.awaitFinished(15, 10*time.Second)
			})
		})
	}
}

func TestANewHostSharesTheBacklogOfTheOnlyOne(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		front, _ := s.open("a")
		s.tell(front, 1, 60, time.Second)
		s.service.Add("b", "host")
		s.awaitFinished(60, 40*time.Second) // one worker would need a minute
	})
}

func TestWaitingJobsSurviveALeave(t *testing.T) {
	for name, leaving := range map[string][]int{"of the sender": {0}, "of a host": {1}, "of all hosts": {1, 2}, "of all nodes": {0, 1, 2}} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
				front, _ := s.open("a", "b")
				s.tell(front, 1, 50, 200*time.Millisecond)
				for _, i := range leaving {
					w.Stop(w.Nodes()[i])
				}
				s.awaitFinished(50, 20*time.Second)
				w.Run(15 * time.Second)
			})
		})
	}
}

func TestAStoppingSenderPutsItsBacklogIntoNoBrokenConnection(t *testing.T) {
	simtest.Run(t, 5, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		front, hosts := s.open("a", "b")
		s.tell(front, 1, 100, 200*time.Millisecond)
		w.Run(300 * time.Millisecond)
		for _, host := range hosts {
			w.Sever(front, host)
		}
		w.Stop(front)
		w.Run(30 * time.Second)
		require.Greater(w.T(), s.finished(), 90, "only jobs that were already on their way may be lost")
	})
}

func TestACrashedHostLosesNoWaitingJobs(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 2})
		front, hosts := s.open("a", "b")
		w.PowerOff(hosts[1])
		s.tell(front, 1, 40, 50*time.Millisecond)
		s.awaitFinished(38, 2*time.Second)
		w.Until("the host is down", time.Minute, w.AllUp(front, hosts[0]))
	})
}

func TestShortJobsDoNotWaitForTheNetwork(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		w.SetSwarm(simtest.Swarm{LatencyBase: 10 * time.Millisecond})
		front, _ := s.open("a", "b")
		s.tell(front, 1, 1000, time.Millisecond) // with one job per round trip, they would take 10 s
		s.awaitFinished(1000, 2*time.Second)
	})
}

func TestOverloadedWorkersOnSeveralNodesRefuseLateAsks(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		front, _ := s.open("a", "b")
		answered, refused := 0, 0
		for range 900 { // three times the capacity for 30 s
			front.Go(func() {
				if _, err := actor.Ask(context.Background(), s.refs[front.Addr()], Chore{Takes: 200 * time.Millisecond}); err == nil {
					answered++
				} else if errors.Is(err, actor.ErrOverloaded) {
					refused++
				}
			})
			w.Run(time.Second / 30)
		}
		w.Run(10 * time.Second)
		require.Greater(w.T(), answered, 200)
		require.Greater(w.T(), refused, 250)
	})
}

func TestABurstPassesALongJobOfWorkersThatStash(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{})
		s.stashes = true
		front, _ := s.open("a")
		front.Do(func() { s.refs[front.Addr()].Tell(Chore{Takes: 30 * time.Second}) })
		w.Run(time.Second)
		front.Do(func() {
			for i := range 40 {
				s.refs[front.Addr()].Tell(Chore{N: i, Takes: 100 * time.Millisecond})
			}
		})
		w.Run(3 * time.Second)
		finished := 0
		for _, chores := range s.done {
			finished += len(chores)
		}
		require.GreaterOrEqual(w.T(), finished, 38)
		w.Run(30 * time.Second)
	})
}

func TestOverloadedWorkersStayBusyBesideLongJobs(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		front, _ := s.open("a", "b", "c")
		var worked time.Duration
		for i := range 1200 { // for 40 s
			chore, counts := Chore{Takes: 200 * time.Millisecond}, i >= 600
			if i%40 == 0 {
				chore.Takes = 2 * time.Second
			}
			front.Go(func() {
				if _, err := actor.Ask(context.Background(), s.refs[front.Addr()], chore); err == nil && counts {
					worked += chore.Takes
				}
			})
			w.Run(time.Second / 30)
		}
		w.Run(10 * time.Second)
		require.Greater(w.T(), worked, 3*18*time.Second, "nine tenths of the last 20 s of three workers")
	})
}

func TestANodeThatDoesNotReportGetsItsShare(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 2})
		front, hosts := s.open("a", "old")
		queries := hosts[1].System().Dropped(actor.DropDecode)
		require.NotZero(w.T(), queries)
		w.Run(10 * time.Second)
		require.Equal(w.T(), queries, hosts[1].System().Dropped(actor.DropDecode), "routers don't ask again")
		s.tell(front, 1, 40, 50*time.Millisecond)
		s.awaitFinished(40, 2*time.Second)
		for _, chores := range s.done {
			require.InDelta(w.T(), 10, len(chores), 1)
		}
	})
}

func TestJobsPreferNodesThatHaveBeenReady(t *testing.T) {
	for name, logic := range map[string]router.Logic{"default": nil, "round robin": router.RoundRobin{}} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1, Logic: logic})
				a, b, fault := "a:2551", "b:2551", errors.New("a wrong key")
				s.unready[a], s.unready[b] = fault, fault
				front, hosts := s.open("a", "b")
				require.Equal(w.T(), []string{a, b}, s.answering(front), "a cold start has workers")

				delete(s.unready, a)
				w.Run(2 * time.Second)
				require.Equal(w.T(), []string{a}, s.answering(front))
				require.Equal(w.T(), []string{a, b}, s.answering(hosts[1]), "the readiness check of b reaches the workers of b")
				before := s.finished()
				front.Do(func() { router.ToAll(s.refs[front.Addr()], Chore{}) })
				s.awaitFinished(before+2, time.Second)

				s.unready = map[string]error{a: fault}
				w.Run(2 * time.Second)
				require.Equal(w.T(), []string{a, b}, s.answering(front))
			})
		})
	}
}

func TestWorkersThatCannotStartAreAvoidedAndNameTheCause(t *testing.T) {
	for name, logic := range map[string]router.Logic{"default": nil, "random": router.Random{}} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{Logic: logic})
				fault := errors.New("the licence has expired")
				s.cannotStart["a:2551"], s.cannotStart["b:2551"] = fault, fault
				front, hosts := s.open("a", "b")
				_, err := s.ask(front)
				require.ErrorContains(w.T(), err, fault.Error())
				w.Run(5 * time.Second)
				began := w.Elapsed()
				_, err = s.ask(front)
				require.ErrorIs(w.T(), err, router.ErrNoRoutee)
				require.ErrorContains(w.T(), err, fault.Error())
				require.Less(w.T(), w.Elapsed()-began, time.Second)

				delete(s.cannotStart, "a:2551")
				w.Run(15 * time.Second)
				require.Equal(w.T(), []string{"a:2551"}, s.answering(front))
				require.Equal(w.T(), []string{"a:2551"}, s.answering(hosts[1]))
				require.False(w.T(), s.hasFinding(hosts[0], "workers-failing"))
				require.True(w.T(), s.hasFinding(hosts[1], "workers-failing"))

				clear(s.cannotStart)
				w.Run(15 * time.Second)
			})
		})
	}
}
