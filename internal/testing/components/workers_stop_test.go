package components_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// stopWithin begins to stop a node by calling Stop with a deadline.
func (s *workshop) stopWithin(n *simtest.Node, deadline time.Duration) {
	sys := n.System()
	n.Go(func() { _ = sys.Stop(ending.WithDeadline(sys.Clock().Now().Add(deadline))) })
	s.Run(time.Millisecond)
	s.Stop(n) // keeps the simulator from relaunching the node
}

// stopRecord describes the stop of one node.
type stopRecord struct {
	shop          *workshop
	addr          string
	servicesAfter time.Duration // time from the call of recordStop until the phase service-stop
	inTime        int           // chores that the node had finished before that phase
	hints         int           // log lines that name StopBudget
	roleHints     int           // log lines that advise keeping a node with the workers' role
}

func (s *workshop) recordStop(n *simtest.Node) *stopRecord {
	r, began := &stopRecord{shop: s, addr: n.Addr()}, s.Elapsed()
	require.NoError(s.T(), n.System().OnStop(actor.PhaseServiceStop, "record", func(context.Context) error {
		r.servicesAfter, r.inTime = s.Elapsed()-began, r.finished()
		return nil
	}))
	n.System().FollowLog(n.System().LogLevel(""), func(l actor.LogLine) {
		if strings.Contains(l.Message+string(l.Fields), "StopBudget") {
			r.hints++
		}
		if strings.Contains(l.Message, "keep a node with the workers' role") {
			r.roleHints++
		}
	})
	return r
}

func (r *stopRecord) finished() (count int) {
	for worker, chores := range r.shop.done {
		if strings.Contains(worker, r.addr) {
			count += len(chores)
		}
	}
	return count
}

// requireClean checks that the node finished some chores, that it finished none after its services had
// stopped, and that it logged no hint about StopBudget.
func (r *stopRecord) requireClean() {
	t := r.shop.T()
	require.Positive(t, r.inTime)
	require.Equal(t, r.inTime, r.finished(), "chores have finished after the services had stopped")
	require.Zero(t, r.hints)
}

func (s *workshop) tellKeyed(from *simtest.Node, key string, chore Chore) {
	from.Do(func() { s.refs[from.Addr()].PID().Tell(router.Keyed{Key: key, Message: chore}) })
}

func TestAStoppingHostFinishesItsJobsBeforeItsServicesStop(t *testing.T) {
	for name, c := range map[string]struct {
		logic                       router.Logic
		stashes, keyed, sends, told bool
	}{
		"default logic": {}, "asynchronous jobs": {stashes: true}, "keys": {keyed: true},
		"the host is the sender": {sends: true}, "another node requests the leave": {told: true},
		"balancing": {logic: router.Balancing{}}, "round robin": {logic: router.RoundRobin{}},
		"round robin with stashes": {logic: router.RoundRobin{}, stashes: true},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1, Logic: c.logic})
				sender, hosts := s.open("a", "b", "c")
				s.stashes = c.stashes
				if c.sends {
					sender = hosts[0]
				}
				for n := range 90 {
					if c.keyed {
						s.tellKeyed(sender, fmt.Sprint(n), Chore{Takes: 200 * time.Millisecond})
					} else {
						s.tell(sender, n, n, 250*time.Millisecond)
					}
				}
				w.Run(100 * time.Millisecond)
				stop := s.recordStop(hosts[0])
				if c.told {
					sender.Do(func() { require.NoError(w.T(), sender.Cluster().RequestLeave(hosts[0].Addr())) })
					w.Until("the host is stopping", time.Minute, simtest.That(hosts[0].System().Stopping))
				}
				w.Stop(hosts[0])
				s.awaitFinished(90, time.Minute)
				w.Run(time.Second)
				stop.requireClean()
			})
		})
	}
}

func TestAStoppingHostHandsItsQueueOverBeforeItsServicesStop(t *testing.T) {
	for name, c := range map[string]struct{ deadline, joinsAfter, servicesBy time.Duration }{
		"no limit":             {0, 0, 10100 * time.Millisecond},
		"a long deadline":      {time.Hour, 0, 11 * time.Second},
		"the other joins late": {time.Hour, 20 * time.Second, 35 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
				front, hosts := s.open("a")
				s.tell(front, 1, 80, 700*time.Millisecond) // the only host receives all of them at once
				stop := s.recordStop(hosts[0])
				if c.deadline > 0 {
					s.stopWithin(hosts[0], c.deadline)
				} else {
					w.Stop(hosts[0])
				}
				w.Run(c.joinsAfter)
				s.service.Add("b", "host")
				s.awaitFinished(80, 2*time.Minute)
				stop.requireClean()
				require.Less(w.T(), stop.servicesAfter, c.servicesBy)
			})
		})
	}
}

func TestHostsThatStopAlmostTogetherShareTheBacklogWhileTheirServicesRun(t *testing.T) {
	for _, senderStops := range []bool{false, true} {
		t.Run(fmt.Sprint("the sender stops too: ", senderStops), func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
				front, hosts := s.open("a", "b", "c")
				s.tell(front, 1, 480, 50*time.Millisecond)
				var stops []*stopRecord
				for _, host := range hosts {
					stops = append(stops, s.recordStop(host))
					w.Stop(host)
					w.Run(300 * time.Millisecond)
					if senderStops {
						w.Stop(front)
					}
				}
				w.Run(15 * time.Second)
				require.Equal(w.T(), 480, s.finished())
				for _, stop := range stops {
					stop.requireClean()
				}
			})
		})
	}
}

func TestHostsWithAShortStopShareTheBacklogToo(t *testing.T) {
	for _, limit := range []time.Duration{9 * time.Second, 20 * time.Second} {
		t.Run(limit.String(), func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
				front, hosts := s.open("a", "b", "c")
				s.tell(front, 1, 72, 250*time.Millisecond) // one host alone would need 18 s
				for _, host := range hosts {
					s.stopWithin(host, limit)
					w.Run(300 * time.Millisecond)
				}
				s.awaitFinished(72, 8*time.Second)
			})
		})
	}
}

func TestAStoppingHostIsPreferredToAHostThatWasNeverReady(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		s.unready["b:2551"] = errNoDatabase
		front, hosts := s.open("a", "b")
		s.tell(front, 1, 4, time.Second)
		stop := s.recordStop(hosts[0])
		w.Stop(hosts[0])
		w.Run(time.Second)
		s.tell(front, 5, 30, time.Second)
		s.awaitFinished(30, time.Minute)
		require.GreaterOrEqual(w.T(), stop.inTime, 9)
	})
}

func TestJobsCanEnqueueJobsWhileTheLastHostStops(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 2})
		front, hosts := s.open("a")
		s.intercept = func(ctx *actor.Context, m Chore) bool {
			if m.N <= 50 {
				s.refs[ctx.System().Addr()].Tell(Chore{N: m.N + 10, Takes: m.Takes})
			}
			return false
		}
		s.tell(front, 1, 10, 200*time.Millisecond)
		stop := s.recordStop(hosts[0])
		w.Until("the host has stopped", time.Minute, w.Stop(hosts[0]))
		require.Equal(w.T(), 60, stop.inTime)
	})
}

func TestAHostWithoutABacklogStopsItsServicesPromptly(t *testing.T) {
	for name, c := range map[string]struct {
		job, servicesBy time.Duration
		keys            bool
	}{
		"idle":            {servicesBy: 50 * time.Millisecond},
		"steady keys":     {keys: true, servicesBy: 2 * time.Second},
		"a very long job": {job: 14 * time.Second, servicesBy: 5500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 8})
				front, hosts := s.open("a", "b")
				s.tell(front, 1, 2, c.job)
				sent := 2
				run := func() {
					for range 500 {
						if c.keys {
							sent++
							s.tellKeyed(front, fmt.Sprint(sent), Chore{Takes: 30 * time.Millisecond})
						}
						w.Run(4 * time.Millisecond)
					}
				}
				run()
				stop := s.recordStop(hosts[0])
				s.stopWithin(hosts[0], time.Hour)
				run()
				w.Until("the host has stopped", time.Minute, w.Stop(hosts[0]))
				s.awaitFinished(sent, time.Second)
				require.Less(w.T(), stop.servicesAfter, c.servicesBy)
			})
		})
	}
}

func TestKeysKeepTheirOrderWhileTheirHostWorksOffItsQueue(t *testing.T) {
	for name, logic := range map[string]router.Logic{"default": nil, "balancing": router.Balancing{}} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1, Logic: logic})
				front, hosts := s.open("a", "b")
				var order []int
				var owner int
				s.intercept = func(ctx *actor.Context, m Chore) bool {
					order = append(order, m.N)
					owner = slices.IndexFunc(hosts, func(n *simtest.Node) bool { return n.Addr() == ctx.System().Addr() })
					return false
				}
				for n := range 60 {
					s.tellKeyed(front, "ada", Chore{N: n, Takes: 500 * time.Millisecond})
					if n >= 40 { // the backlog shrinks, but jobs still arrive after the hand-over at 10 s
						w.Run(700 * time.Millisecond)
					}
					if n == 40 {
						s.stopWithin(hosts[owner], time.Hour)
					}
				}
				s.awaitFinished(60, time.Minute)
				require.IsIncreasing(w.T(), order)
				require.Len(w.T(), s.done, 1)
			})
		})
	}
}

func TestAHostWithoutTimePassesItsQueueToAStoppingHostWithMoreTime(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		front, hosts := s.open("a", "b")
		s.tell(front, 1, 80, time.Second)
		w.Stop(hosts[0])
		s.stopWithin(hosts[1], time.Hour)
		s.awaitFinished(80, 2*time.Minute)
	})
}

func TestAStopThatDropsJobsNamesStopBudget(t *testing.T) {
	for name, logic := range map[string]router.Logic{"default": nil, "round robin": router.RoundRobin{}} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1, Logic: logic})
				front, hosts := s.open("a")
				s.tell(front, 1, 100, time.Second)
				sender, host := s.recordStop(front), s.recordStop(hosts[0])
				w.Until("the host has stopped", 25*time.Second, w.Stop(hosts[0]))
				require.Positive(w.T(), host.hints)
				require.Zero(w.T(), sender.hints)
				s.tell(front, 1, 100, 0)
				require.Equal(w.T(), 1, sender.roleHints, "one line for all jobs that find no host")
				w.Until("the sender has stopped", 25*time.Second, w.Stop(front))
				require.Zero(w.T(), sender.hints, "more time wouldn't help the sender")
			})
		})
	}
}

func TestTheTimeLimitOfAStopDecidesHowLongWorkersRun(t *testing.T) {
	// All times are in seconds from the beginning of the stop.
	for name, c := range map[string]struct{ budget, deadline, unbinding, services time.Duration }{
		"no limit":                 {services: 10},
		"earlier phases count":     {unbinding: 4, services: 10},
		"a short budget":           {budget: 20},
		"a short deadline":         {deadline: 20},
		"a budget":                 {budget: 50, services: 15},
		"a deadline":               {deadline: 50, unbinding: 4, services: 15},
		"the shorter of both":      {budget: 100, deadline: 30, services: 5},
		"a long budget has no cap": {budget: 600, services: 290},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var cfg troupetest.Config
				cfg.Settings.System.StopBudget = c.budget * time.Second
				d := warehouse{takes: 500 * time.Millisecond, handled: new(atomic.Int64)}
				var sys *actor.System
				var workers actor.Ref[Crate]
				troupetest.Start(t, func(n *troupe.Node) (err error) {
					sys = n.System()
					require.NoError(t, n.Register(troupe.Named[Crate]("test.Crate.v1")))
					workers, err = troupe.Workers(n, "crates", "", func() actor.Receiver[Crate] { return d }, troupe.WorkersConfig{PerNode: 1})
					return err
				}, cfg)
				for range 700 {
					workers.Tell(Crate{})
				}
				time.Sleep(time.Second)
				began, services := time.Now(), make(chan time.Duration, 1)
				require.NoError(t, sys.OnStop(actor.PhaseServiceUnbind, "unbind", func(context.Context) error {
					time.Sleep(c.unbinding * time.Second)
					return nil
				}))
				require.NoError(t, sys.OnStop(actor.PhaseServiceStop, "record", func(context.Context) error {
					services <- time.Since(began)
					return nil
				}))
				ctx := context.Background()
				if c.deadline > 0 {
					ctx = ending.WithDeadline(began.Add(c.deadline * time.Second))
				}
				require.NoError(t, sys.Stop(ctx))
				require.Equal(t, c.services*time.Second, <-services)
				require.InDelta(t, float64(c.services+10), time.Since(began).Seconds(), 1.5)
			})
		})
	}
}

// stopOwnerOfKey begins to stop the only host that has finished chores, with plenty of time.
func (s *workshop) stopOwnerOfKey(hosts []*simtest.Node) *stopRecord {
	owner := hosts[slices.IndexFunc(hosts, func(h *simtest.Node) bool { return (&stopRecord{shop: s, addr: h.Addr()}).finished() > 0 })]
	stop := s.recordStop(owner)
	s.stopWithin(owner, time.Hour)
	return stop
}

func TestAStreamOfKeysDoesNotHoldAHostForItsWholeBudget(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		front, hosts := s.open("a", "b")
		var stop *stopRecord
		for n := range 200 {
			s.tellKeyed(front, "hot", Chore{Takes: 120 * time.Millisecond})
			w.Run(100 * time.Millisecond)
			if n == 20 {
				stop = s.stopOwnerOfKey(hosts)
			}
		}
		s.awaitFinished(200, time.Minute)
		require.Positive(w.T(), stop.servicesAfter)
		require.Less(w.T(), stop.servicesAfter, 8*time.Second)
	})
}

func TestAHostWhoseFirstJobIsLongHandsItsQueueOverInTime(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		front, hosts := s.open("a")
		s.tell(front, 1, 3, 8*time.Second)
		s.service.Add("b", "host")
		w.Run(3 * time.Second)
		stop := s.recordStop(hosts[0])
		s.stopWithin(hosts[0], 9*time.Second)
		s.awaitFinished(3, time.Minute)
		require.Equal(w.T(), 1, stop.finished(), "the host has begun a job that outlasts its deadline")
	})
}

// stage is a worker that spends a second on each job, and then calls a function.
type stage func()

func (then stage) Receive(*actor.Context, int) {
	time.Sleep(time.Second)
	then()
}

func TestAStoppingNodeWorksOffTheJobsThatOnePoolGivesAnother(t *testing.T) {
	for name, logic := range map[string]router.Logic{"shared queue": nil, "mailboxes": router.RoundRobin{}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var finished atomic.Int64
				var first, second actor.Ref[int]
				var cfg troupetest.Config
				cfg.Settings.System.StopBudget = 10 * time.Minute
				n := troupetest.Start(t, func(n *troupe.Node) (err error) {
					start := func(name string, then stage) (actor.Ref[int], error) {
						return troupe.Workers(n, name, "", func() actor.Receiver[int] { return then }, troupe.WorkersConfig{PerNode: 1, Logic: logic})
					}
					if second, err = start("second", func() { finished.Add(1) }); err != nil {
						return err
					}
					first, err = start("first", func() {
						for i := range 20 {
							second.Tell(i)
						}
					})
					return err
				}, cfg)
				time.Sleep(time.Second)
				for i := range 3 {
					first.Tell(i)
				}
				require.NoError(t, n.Stop(context.Background()))
				require.EqualValues(t, 60, finished.Load())
			})
		})
	}
}

func TestABurstOfKeysDuringAStopIsNotLost(t *testing.T) {
	for name, pause := range map[string]time.Duration{"at once": 0, "for longer than the host waits": 50 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
				front, hosts := s.open("a", "b")
				for n := range 150 {
					s.tellKeyed(front, "hot", Chore{Takes: 300 * time.Millisecond})
					w.Run(pause)
					if n == 20 {
						w.Run(time.Second)
						s.stopOwnerOfKey(hosts)
						w.Run(time.Second)
					}
				}
				s.awaitFinished(150, time.Minute)
			})
		})
	}
}

func TestKeysThatArriveInBatchesMoveOnWhileTheirBacklogIsSmall(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		front, hosts := s.open("a", "b")
		var stop *stopRecord
		for range 20 {
			for range 13 {
				s.tellKeyed(front, "hot", Chore{Takes: 100 * time.Millisecond})
			}
			w.Run(time.Second)
			if stop == nil {
				stop = s.stopOwnerOfKey(hosts)
			}
		}
		s.awaitFinished(20*13, time.Minute)
		require.Positive(w.T(), stop.servicesAfter)
		require.Less(w.T(), stop.servicesAfter, 10*time.Second)
	})
}
