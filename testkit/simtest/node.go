package simtest

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/slogbridge"
)

// port is the port that every node listens on; the name of a node is its host.
const port = ":2551"

const systemName = "sim"

// Node is a machine that runs one process at a time. Its address stays the same. After a
// crash, the new process has only the contents of the database. The script and the code
// in the world may call its methods.
type Node struct {
	w            *World
	name         string
	number       int // in the order of creation
	addr         string
	links        []*link // from here to each node, by number
	boot         func(*Node) error
	relaunch     time.Duration
	proc         *process
	incarnations int
	proxied      bool          // its connections pass through a proxy
	dark         bool          // the whole machine is off: not even its kernel answers
	crashed      time.Duration // when a fault last ended its process; 0: never
	wall         time.Duration // offset of its wall clock
}

// NodeOption is one of the options of [World.Node]: [Boot], [Relaunch], [BehindProxy].
type NodeOption interface{ applyNode(*Node) }

// Boot is the program of a node. Every new process calls it. It may block. An error ends
// the process.
type Boot func(n *Node) error

func (b Boot) applyNode(n *Node) { n.boot = b }

// Relaunch is the time after which an orchestrator restarts a process that has exited. The
// zero value means that it stays down.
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
	if n.dark {
		n.dark = false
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
func (n *Node) Paused() bool { return n.proc != nil && n.proc.paused }

// UID returns the uid of the node's current process, or 0 if it has none. Every process
// has a different one.
func (n *Node) UID() uint64 {
	if n.proc == nil {
		return 0
	}
	return n.proc.uid
}

// Process returns the number of processes that the node has had.
func (n *Node) Process() int { return n.incarnations }

// Clock returns the clock of the node's current process.
func (n *Node) Clock() actor.Clock { return clock{n.running()} }

// Executor returns the executor of the node's current process.
func (n *Node) Executor() actor.Executor { return n.running() }

// Rand returns a random generator of the node's current process for a stream.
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
func (n *Node) Slog() *slog.Logger { return slogbridge.New(slogbridge.Zerolog{Log: n.Logger()}) }

// Config returns the configuration of an actor system for the node's current process,
// with the world's injected dependencies.
func (n *Node) Config() actor.Config {
	p := n.running()
	log := n.Logger()
	return actor.Config{
		Clock: clock{p}, Executor: p, Seed: p.rand("system").Uint64() | 1, UID: p.uid, Logger: &log,
		Memory: memory{p}, Observer: n.observer(p),
	}
}

// System returns the actor system of the node's current process. The first call makes it,
// with [Node.Config] and the name "sim".
func (n *Node) System() *actor.System {
	p := n.running()
	if p.sys == nil {
		sys, err := actor.NewSystem(systemName, n.Config())
		if err != nil {
			n.w.fail(fmt.Sprintf("system of node %s: %v", n.name, err))
		}
		p.sys = sys
	}
	return p.sys
}

// Go runs f in the node's current process; f may block.
func (n *Node) Go(f func()) { n.running().Go(f) }

// Do runs f in the node's current process, and the world until f returns or the process
// dies. It reports whether f has returned. Only the script may call it.
func (n *Node) Do(f func()) bool {
	p := n.running()
	finished := false
	p.Go(func() { f(); finished = true })
	n.w.drive("a function on "+n.name, func() bool { return finished || p.dead })
	return finished
}

// Exit ends the node's current process from inside, as os.Exit does. [Relaunch] applies.
func (n *Node) Exit(why string) {
	if p := n.proc; p != nil {
		n.exit(p, why)
	}
}

func (n *Node) exit(p *process, why string) {
	n.w.after(0, kindFault, "exit "+n.name, p.uid, func() {
		if p.dead {
			return
		}
		n.w.fault(n.name, "%s exits: %s", n.name, why)
		n.end(true)
		if n.relaunch > 0 && !p.stopped {
			number := n.incarnations
			n.w.after(n.relaunch, kindFault, "relaunch "+n.name, uint64(number), func() {
				if n.proc == nil && n.incarnations == number {
					n.start()
				}
			})
		}
	})
}

// end kills the process. If told is true, its machine lives and closes the connections.
func (n *Node) end(told bool) {
	p := n.proc
	if p == nil {
		return
	}
	p.kill()
	n.dark = !told
	n.w.net.processGone(p, told)
}

func (n *Node) running() *process {
	if n.w.current != nil && n.w.current.proc != nil && n.w.current.proc.node == n {
		return n.w.current.proc
	}
	if n.proc == nil {
		n.w.fail("node " + n.name + " has no process")
	}
	return n.proc
}
