package simtest

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/logging"
)

// port is the port on which every node listens. A node's address is its name followed by port.
const port = ":2551"

const systemName = "sim"

// Node is a simulated machine with a fixed address, which runs one process at a time. Only data in
// the simulated database survives from one process to the next. Both the test script and simulated
// code may call its methods.
type Node struct {
	w            *World
	name         string
	number       int // index of this node in World.nodes
	addr         string
	links        []*link // outgoing links, indexed by the destination's number
	boot         func(*Node) error
	relaunch     time.Duration
	proc         *process
	incarnations int
	proxied      bool          // the node's connections pass through a proxy
	poweredOff   bool          // the machine is powered off, and sends no TCP resets
	crashed      time.Duration // virtual time of the last crash or power-off; 0 if none
	wall         time.Duration // offset of the node's wall clock, from World.SetWall

	storeOwner string // owner of the roll that the node keeps, or ""
}

// NodeOption is one of the options of [World.Node]: [Boot], [Clustered], [Relaunch] or
// [BehindProxy].
type NodeOption interface{ applyNode(*Node) }

// Boot is an option of [World.Node] that sets the node's program. The function is called at the
// start of each process, and may block. If it returns an error, the process exits.
type Boot func(n *Node) error

func (b Boot) applyNode(n *Node) { n.boot = b }

// Relaunch is an option of [World.Node]: the delay after which a process that has exited is
// restarted, as by an orchestrator. With the zero value, the node stays down.
type Relaunch time.Duration

func (r Relaunch) applyNode(n *Node) { n.relaunch = time.Duration(r) }

// Node adds a node and starts its first process. The name is also its host name and must be
// unique.
func (w *World) Node(name string, opts ...NodeOption) *Node {
	w.t.Helper()
	for _, n := range w.nodes {
		if n.name == name {
			w.fail(fmt.Sprintf("there is a node %q already", name))
		}
	}
	n := &Node{w: w, name: name, number: len(w.nodes), addr: name + port}
	n.proxied = w.Rand(name+"/proxy").Float64() < w.swarm.Proxied
	for _, o := range opts {
		o.applyNode(n)
	}
	w.nodes = append(w.nodes, n)
	n.start()
	return n
}

// Nodes returns all nodes in the order in which they were added.
func (w *World) Nodes() []*Node { return append([]*Node(nil), w.nodes...) }

// start starts the next process of the node.
func (n *Node) start() {
	p := newProcess(n)
	n.proc = p
	if n.poweredOff {
		n.poweredOff = false
		n.w.net.nodeBack(n)
	}
	n.w.repair(n.name, "%s starts process %d", n.name, p.number)
	n.w.line(n.name, fmt.Sprintf("uid %#x", p.uid))
	n.begin(p)
}

// begin runs the node's program in p.
func (n *Node) begin(p *process) {
	boot := n.boot
	if boot == nil {
		return
	}
	p.Go(func() {
		if err := boot(n); err != nil {
			n.exit(p, fmt.Sprintf("boot: %v", err))
			return
		}
		p.booted = true
	})
}

// Name returns the name of the node.
func (n *Node) Name() string { return n.name }

// Addr returns the "host:port" of the node.
func (n *Node) Addr() string { return n.addr }

// String returns the name.
func (n *Node) String() string { return n.name }

// Alive reports whether the node has a process.
func (n *Node) Alive() bool { return n.proc != nil }

// Paused reports whether the node's process is paused.
func (n *Node) Paused() bool { return n.proc != nil && n.proc.isPaused() }

// UID returns the uid of the node's current process, or 0 if it has none. Every process
// has a different one.
func (n *Node) UID() uint64 {
	if n.proc == nil {
		return 0
	}
	return n.proc.uid
}

// Process returns how many processes have been started on the node, including the current one.
func (n *Node) Process() int { return n.incarnations }

// Clock returns the clock of the node's current process.
func (n *Node) Clock() actor.Clock { return clock{n.running()} }

// Executor returns the executor of the node's current process.
func (n *Node) Executor() actor.Executor { return n.running() }

// Rand returns a new random generator whose sequence is determined by the seed, the node's current
// process and the name stream.
func (n *Node) Rand(stream string) *rand.Rand { return n.running().rand(stream) }

// Logger returns the logger of the node's current process. It writes into the
// log of the seed, with the virtual time.
func (n *Node) Logger() zerolog.Logger {
	level := zerolog.InfoLevel
	if n.w.echo {
		level = zerolog.DebugLevel
	}
	return zerolog.New(logWriter{n.running()}).Level(level)
}

// Slog is [Node.Logger] as a *slog.Logger.
func (n *Node) Slog() *slog.Logger { return logging.NewSlog(logging.ZerologSink{Log: n.Logger()}) }

// Config returns the configuration of an actor system for the node's current process,
// with the world's injected dependencies. Run a service on [Node.System] instead of a system of your
// own, because only there does troupe.Node.ServeConns leave real sockets out of the simulation.
func (n *Node) Config() actor.Config {
	p := n.running()
	log := n.Logger()
	return access.Observe(actor.Config{
		Clock: clock{p}, Executor: p, Seed: p.rand("system").Uint64() | 1, UID: p.uid, Logger: &log,
		Memory: memory{p},
	}, n.observer(p))
}

// System returns the actor system of the node's current process. The first call makes it,
// with [Node.Config] and the name "sim".
func (n *Node) System() *actor.System {
	p := n.running()
	if p.sys == nil {
		sys, err := actor.NewSystem(systemName, n.Config())
		if err == nil {
			// A goroutine that accepts connections would run outside the simulator's control.
			err = component.ExcludeListeners(sys, func(net.Listener) bool { return true })
		}
		if err != nil {
			n.w.fail(fmt.Sprintf("system of node %s: %v", n.name, err))
		}
		access.System(sys).Mistakes.SetTest(n.w.Failf)
		p.sys = sys
	}
	return p.sys
}

// Go runs f in the node's current process; f may block.
func (n *Node) Go(f func()) { n.running().Go(f) }

// Do starts f in the node's current process, and runs the simulation until f returns or the process
// dies. It reports whether f returned. Only the test script may call Do.
func (n *Node) Do(f func()) bool {
	p := n.running()
	finished := false
	p.Go(func() { f(); finished = true })
	n.w.drive("a function on "+n.name, func() bool { return finished || p.dead })
	return finished
}

// Exit terminates the node's current process, like os.Exit, and may be called by code in that
// process. why is logged. If the node has a [Relaunch] delay, it restarts after that delay.
func (n *Node) Exit(why string) {
	if p := n.proc; p != nil {
		n.exit(p, why)
	}
}

func (n *Node) exit(p *process, why string) {
	// The caller may be running in p. Kill p in a separate event, when none of its coroutines is
	// running and all can be unwound.
	n.w.after(0, kindFault, "exit "+n.name, p.uid, func() {
		if p.dead {
			return
		}
		n.w.fault(n.name, "%s exits: %s", n.name, why)
		n.end(true)
		if n.relaunch > 0 && !p.stopped {
			number := n.incarnations
			n.w.after(n.relaunch, kindFault, "relaunch "+n.name, uint64(number), func() {
				if n.proc == nil && n.incarnations == number && !n.poweredOff {
					n.start()
				}
			})
		}
	})
}

// end kills the node's process. If told is true, the machine keeps running and closes the
// connections; otherwise it is powered off.
func (n *Node) end(told bool) {
	p := n.proc
	if p == nil {
		return
	}
	p.kill()
	n.poweredOff = !told
	n.w.net.processGone(p, told)
}

// running returns the process that a method of n refers to, and fails the seed if there is none.
// Code that runs on n always receives its own process, even a dead one whose deferred functions are
// running.
func (n *Node) running() *process {
	if n.w.current != nil && n.w.current.proc != nil && n.w.current.proc.node == n {
		return n.w.current.proc
	}
	if n.proc == nil {
		n.w.fail("node " + n.name + " has no process")
	}
	return n.proc
}
