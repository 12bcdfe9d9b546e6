package matrix_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

const (
	hostCount   = 3
	hostRole    = "host"
	memoryLimit = 16 << 20 // applies only to a flooded workload
	warmUp      = 8 * time.Second
	retryAfter  = time.Second
)

// cell is one workload in one world. The simulator runs one thing at a time, so nothing needs a lock.
type cell struct {
	workload
	ledger
	world         *simtest.World
	service       *troupetest.Simulation
	random        *rand.Rand
	hosts, fronts []*simtest.Node
	receivers     map[*troupe.Node]func(entity int) actor.Ref[job]
	database      *bottleneck
	bystanders    bystanders

	load        float64 // a multiple of the capacity; 0 ends the load
	pausedUntil time.Duration
	open        int // number of unfinished asks, including their retries
	periods     []period
}

// runCell returns the score of the period that is furthest from its target. It returns an error if the cell is unsafe, harms a
// bystander, or can't be scored.
func runCell(seed uint64, w workload, e event) (worst score, err error) {
	err = simtest.Measure(seed, func(world *simtest.World) {
		c := &cell{workload: w.withDefaults(), world: world, random: world.Rand("matrix")}
		c.start()
		e.run(c)
		c.finish()
		if err := c.audit(c.jobsDoneBy); err != nil {
			world.Failf("unsafe: %v", err)
		}
		if err := c.bystanders.harm(); err != nil {
			world.Failf("%v", err)
		}
		var scores []score
		for _, p := range c.periods {
			scores = append(scores, c.score(p))
		}
		worst = slices.MinFunc(scores, compareMargins)
		worst.misses = len(slices.DeleteFunc(scores, score.passes))
	})
	return worst, err
}

func (c *cell) start() {
	swarm := simtest.Swarm{LatencyBase: 300 * time.Microsecond, LatencyTail: 100 * time.Microsecond}
	if c.flooded {
		swarm.MemoryLimit = memoryLimit
	}
	c.world.SetSwarm(swarm)
	c.ledger, c.receivers = newLedger(c.entities), map[*troupe.Node]func(int) actor.Ref[job]{}
	c.bystanders.ownType = map[*troupe.Node]*troupe.Entities[job]{}
	c.database = c.newBottleneck(hostCount * c.slots)
	c.service = troupetest.Simulate(c.world, c.setup, troupetest.Config{Configure: func(s *troupe.Settings) error {
		s.Cluster.ProofOfDeath = false // a crash then causes the long outage of a lost machine, which is the harder case
		return nil
	}})
	for range hostCount {
		c.addHost()
	}
	for i := range c.frontCount {
		c.fronts = append(c.fronts, c.service.Add(fmt.Sprint("front", i+1)))
	}
	c.world.Until("all nodes are up", time.Minute, c.world.AllUp(c.world.Nodes()...))
	c.world.Run(3 * time.Second)
	c.load = usualLoad
	for _, front := range c.fronts {
		c.arrive(front)
	}
	if c.flooded {
		c.flood(c.fronts[0])
	}
	c.world.Run(warmUp)
	refuses := func(host *simtest.Node) bool { return host.System().Dropped(actor.DropOverBudget) > 0 }
	if c.flooded && !slices.ContainsFunc(c.hosts, refuses) {
		c.world.Failf("the flood has filled no host's memory")
	}
}

// finish ends the load, and waits for the outcomes.
func (c *cell) finish() {
	c.load = 0
	c.world.Until("all asks have ended", 5*time.Minute, simtest.That(func() bool { return c.open == 0 }))
	for before := -1; c.tells && c.jobs != before; c.world.Run(5 * time.Second) {
		before = c.jobs
	}
	for _, n := range c.world.Nodes() { // abandoned work may still be running
		c.world.Crash(n)
	}
}

func (c *cell) addHost() {
	host := c.service.Add(fmt.Sprint("host", len(c.hosts)+1), hostRole)
	c.hosts = append(c.hosts, host)
	c.world.Until("the host is up", time.Minute, simtest.That(func() bool { return host.Cluster() != nil && host.Cluster().Up().IsOpen() }))
}

func (c *cell) stop(host *simtest.Node) {
	c.world.Until("the host has stopped", 5*time.Minute, c.world.Stop(host))
}

func (c *cell) passing(d time.Duration) func() { return func() { c.world.Run(d) } }

// expectAnswers requires that target percent of the requests that begin during f succeed.
func (c *cell) expectAnswers(target float64, f func()) { c.measure(period{target: target}, f) }

// expectCapacity requires that, during f, the bottleneck spends target percent of its time on requests
// that succeed.
func (c *cell) expectCapacity(target float64, f func()) {
	c.measure(period{target: target, slots: hostCount * c.slots}, f)
}

func (c *cell) measure(p period, f func()) {
	p.from = c.world.Elapsed()
	f()
	p.until = c.world.Elapsed()
	c.periods = append(c.periods, p)
}

// arrive lets a front's requests begin at random times, whether or not earlier requests were answered.
func (c *cell) arrive(front *simtest.Node) {
	mean := float64(len(c.fronts)) / (c.load * c.capacity())
	front.Clock().AfterFunc(time.Duration(c.random.ExpFloat64()*mean*float64(time.Second)), func() {
		if c.load > 0 {
			c.send(front)
			c.arrive(front)
		}
	})
}

// flood sends a dedicated entity three times as many tells as it can handle, which fills a host's
// memory during the warm-up.
func (c *cell) flood(front *simtest.Node) {
	front.Clock().AfterFunc(shortJob, func() {
		if c.load > 0 {
			_ = c.receivers[c.service.Node(front)](c.entities).TryTell(job{Work: 3 * shortJob, Ballast: memoryLimit / 64}) // most are refused
			c.flood(front)
		}
	})
}

// send begins a request.
func (c *cell) send(front *simtest.Node) {
	number := len(c.requests)
	r := c.draw(number, c.random)
	r.began = c.world.Elapsed()
	c.requests = append(c.requests, r)
	to, m := c.receivers[c.service.Node(front)](r.entity), job{Number: number, Entity: r.entity, Work: r.work}
	if c.tells {
		c.attempts[r.entity].inDoubt++
		front.Go(func() { to.Tell(m) })
		return
	}
	c.open++
	front.Go(func() {
		for left := c.retries; !c.ask(to, m) && left > 0; left-- {
			_ = await.Sleep(context.Background(), front.System(), retryAfter) // the context never ends
		}
		c.open--
	})
}

// ask makes one attempt, and reports whether it has succeeded.
func (c *cell) ask(to actor.Ref[job], m job) bool {
	_, err := actor.Ask(actor.WithAskTimeout(context.Background(), c.timeout), to, m)
	if c.flaw == deniesWork && m.Number%10 == 0 { // the runtime doesn't let a handler report this itself
		err = actor.ErrOverloaded
	}
	switch {
	case err == nil:
		c.attempts[m.Entity].answered++
		c.succeed(m.Number, c.world.Elapsed())
	case !troupe.NotDone(err):
		c.attempts[m.Entity].inDoubt++
	}
	c.requests[m.Number].err = err
	return err == nil
}

// jobsDoneBy returns how many jobs an entity has done.
func (c *cell) jobsDoneBy(entity int) (int, error) {
	if !c.persistent {
		return c.done[entity], nil
	}
	stored, err := c.world.Stored().HighestSeq(context.Background(), fmt.Sprint("unit/", entity))
	return int(stored), err
}
