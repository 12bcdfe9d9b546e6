package simtest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/remote"
)

// process is one incarnation of a simulated node. It provides the actor.Executor and the
// actor.Clock of the node's actor system. Once the process is dead, new tasks and timers are
// ignored.
type process struct {
	w        *World
	node     *Node
	number   int // incarnation number on its node, starting at 1
	uid      uint64
	sys      *actor.System
	cluster  *cluster.Cluster // cluster handle; nil unless the node is Clustered
	config   cluster.Config   // configuration with which the cluster was opened
	remote   *remote.Remote   // remoting layer, for the leak check; nil if not registered
	roll     *rollAccess      // nil unless the process asks the database before it forms a cluster
	rng      *rand.Rand
	born     int64
	decoders []func() // functions from GoDecode that have yet to run
	skew     time.Duration

	memoryLimit int64
	// bursts holds a latch for each simulated overload ([World.Burst]) of the process, which opens
	// when that overload ends.
	bursts []*actor.Latch
	// floods is the number of simulated overloads ([World.Burst]) that are currently using up the
	// process's memory budget for mailboxes.
	floods int
	// shortages is the number of simulated overloads ([World.Burst]) that currently make the
	// process appear low on memory.
	shortages int

	booted    bool // the node's Boot function has returned successfully
	stopped   bool // World.Stop has asked this process to stop
	crashed   bool // a crash or power-off has killed this process
	dead      bool
	pauses    int           // number of active pauses
	resumed   int           // how often the process has continued after pauses
	pausedAt  time.Duration // virtual time at which the process last stopped running because of a pause
	woke      time.Duration // virtual time at which the last pause ended; 0 if none
	held      []*event      // events that became due during a pause
	suspended map[uint64]*strand
	// encrypting holds the handlers of the open connections, if the process has a shared secret.
	encrypting []encryptingHandler
	// thens holds the pending Effect.Then callback of each persistence id. It is filled only when a
	// failure is rerun for its report.
	thens map[string]*then
}

func newProcess(n *Node) *process {
	n.incarnations++
	p := &process{w: n.w, node: n, number: n.incarnations, born: n.w.now, suspended: map[uint64]*strand{}}
	p.rng = p.rand("executor")
	uids := p.rand("uid")
	for p.uid == 0 {
		p.uid = uids.Uint64()
	}
	p.skew = n.w.swarm.skew(p.rand("skew"))
	p.memoryLimit = n.w.swarm.MemoryLimit
	return p
}

// rand returns a new random generator whose sequence is determined by the seed, this process and
// the name stream.
func (p *process) rand(stream string) *rand.Rand {
	return p.w.Rand(fmt.Sprintf("%s/%d/%s", p.node.name, p.number, stream))
}

// ready reports whether clients may send requests to p: it has booted and, if it is clustered, has
// become Up and hasn't left.
func (p *process) ready() bool {
	return p.booted && (p.cluster == nil || p.cluster.Up().IsOpen() && !p.cluster.Ended().IsOpen())
}

// turnDelay returns a random scheduling delay, which simulates a task's wait for a processor.
func (p *process) turnDelay() time.Duration {
	return time.Duration(p.rng.Int64N(int64(p.w.swarm.TurnMax) + 1))
}

func (p *process) Schedule(t actor.Task) {
	if p.dead || p.w.closed {
		return
	}
	p.w.push(event{kind: kindTurn, proc: p, task: t}, p.turnDelay())
}

func (p *process) Go(f func()) {
	if p.dead || p.w.closed {
		return
	}
	p.w.push(event{kind: kindGo, proc: p, call: f}, p.turnDelay())
}

func (p *process) Wait(g *actor.Latch) { p.w.wait(p, g) }

// clock is the actor.Clock of a process: the world's time, plus the skew of the node's wall
// clock.
type clock struct{ p *process }

func (c clock) Now() time.Time {
	ran := time.Duration(c.p.w.now)
	return instant(start.Add(ran+c.p.w.leapt+c.p.skew+c.p.node.wall), ran)
}

func (c clock) AfterFunc(d time.Duration, f func()) actor.Timer {
	p := c.p
	if p.dead || p.w.closed {
		return &event{done: true}
	}
	return p.w.push(event{kind: kindTimer, proc: p, arg: uint64(d), call: f}, d)
}

// kill marks the process as dead and unwinds its blocked coroutines. Their deferred functions run,
// but no other code of the process does.
func (p *process) kill() {
	if p.dead {
		return
	}
	p.dead = true
	p.held = nil
	if !p.w.closed {
		p.skipThens()
	}
	p.thens = nil
	// Unwind in a fixed order, so that the deferred functions run deterministically.
	for _, id := range slices.Sorted(maps.Keys(p.suspended)) {
		p.w.unwind(p.suspended[id])
	}
	p.suspended = nil
	p.abandonHandlers()
	if p.node.proc == p {
		p.node.proc = nil
	}
}

func (p *process) isPaused() bool { return p.pauses > 0 }

// resume ends all pauses. All events that became due meanwhile happen now, in one burst.
func (p *process) resume() {
	if !p.isPaused() {
		return
	}
	p.pauses, p.resumed, p.woke = 0, p.resumed+1, p.w.Elapsed()
	held := p.held
	p.held = nil
	for _, e := range held {
		if e.done {
			p.w.queue.stopped--
			continue
		}
		p.w.enqueue(e, p.turnDelay())
	}
}

type logWriter struct{ p *process }

func (l logWriter) Write(line []byte) (int, error) {
	if l.p.dead {
		return len(line), nil // the process is being unwound
	}
	l.p.w.line(l.p.node.name, strings.TrimRight(string(line), "\n"))
	if l.p.w.chronicle.detailed {
		l.p.logged(line)
	}
	return len(line), nil
}
