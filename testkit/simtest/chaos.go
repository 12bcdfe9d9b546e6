package simtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Chaos runs the world for the duration d, and injects random faults into the given nodes, as
// configured by the world's [Swarm]. Afterwards it heals the network, resumes or restarts the
// nodes, and turns off the swarm's faults while keeping its latencies. If no nodes are given, it
// uses all nodes.
func (w *World) Chaos(d time.Duration, nodes ...*Node) {
	w.t.Helper()
	w.onlyScript("Chaos")
	if len(nodes) == 0 {
		nodes = w.Nodes()
	}
	if len(nodes) == 0 {
		w.fail("Chaos needs a node: add the nodes first")
	}
	c := &chaos{w: w, number: w.used.chaoses, nodes: nodes, on: true}
	w.used.chaoses++
	from, until := w.window(d)
	c.origin = w.Elapsed() - from
	c.begin(from)
	w.Run(until - from)
	c.on = false
	w.swarm = w.swarm.quiet()
	w.Heal()
	for _, n := range nodes {
		w.Restart(n)
	}
}

type chaos struct {
	w      *World
	number int           // index of this call among the script's calls of Chaos
	origin time.Duration // virtual time from which the times of faults are measured
	source *counted
	r      *rand.Rand // random generator that chooses the faults
	nodes  []*Node
	on     bool
}

// counted is a random source that counts the numbers drawn from it, so that a replay can return to
// the same position.
type counted struct {
	rand.Source
	draws int
}

func (c *counted) Uint64() uint64 {
	c.draws++
	return c.Source.Uint64()
}

// seek restarts the random stream of the faults, and skips its first draws numbers. A fault that is
// replayed without its predecessors thereby draws the same parameters as in the original run.
func (c *chaos) seek(draws int) {
	c.source = &counted{Source: c.w.Rand("chaos")}
	c.r = rand.New(c.source)
	for range draws {
		c.source.Uint64()
	}
}

// family is one kind of fault, such as crashes, with the mean interval at which [World.Chaos]
// injects it.
type family struct {
	name   string
	every  time.Duration
	inject func()
}

func (c *chaos) families() []family {
	w, s := c.w, &c.w.swarm
	all := []family{
		{"crash", s.Crash, c.crash},
		{"leave", s.Leave, c.leave},
		{"pause", s.Pause, c.pause},
		{"sever", s.Sever, c.sever},
		{"partition", s.Partition, c.partition},
		{"one-way", s.OneWay, c.oneWay},
		{"partial", s.Partial, c.partial},
		{"swizzle", s.Swizzle, c.swizzle},
		{"clog", s.Clog, c.clog},
		{"refuse", s.Refuse, c.refuse},
		{"reject", s.Reject, c.reject},
		{"proxy", s.ProxyEnd, c.killProxy},
		{"outage", s.Outage, func() { w.Outage(c.upTo(s.OutageMax)) }},
	}
	if len(w.services) > 0 {
		all = append(all, family{"service", s.ServiceOutage, func() {
			service := w.services[c.r.IntN(len(w.services))]
			w.outage(service, service.name, c.upTo(s.OutageMax))
		}})
	}
	return append(all,
		family{"burst", s.Burst, func() { w.Burst(c.node(), c.upTo(s.BurstMax)) }},
		family{"change", s.CutAtChange, c.cutAtChange})
}

// begin schedules the first random fault of each enabled kind. In a shrunk run that has a list of
// faults, it schedules the listed ones instead, omitting those before the offset from.
func (c *chaos) begin(from time.Duration) {
	c.seek(0)
	for _, f := range c.families() {
		if f.every <= 0 {
			continue
		}
		if c.w.plan.faults == nil {
			c.repeat(f)
		}
		for _, planned := range c.w.plan.faults {
			if planned.chaos == c.number && planned.family == f.name && planned.at >= from {
				c.w.after(planned.at-from, kindFault, f.name, 0, func() {
					c.seek(planned.draws)
					c.inject(f)
				})
			}
		}
	}
}

// repeat injects one kind of fault again and again, at random intervals.
func (c *chaos) repeat(f family) {
	next := time.Duration(float64(f.every) * c.r.ExpFloat64())
	c.w.after(next, kindFault, f.name, 0, func() {
		c.inject(f)
		if c.on {
			c.repeat(f)
		}
	})
}

func (c *chaos) inject(f family) {
	if !c.on {
		return
	}
	used, at := &c.w.used, c.w.Elapsed()-c.origin
	used.begins(at)
	used.faults = append(used.faults, injection{chaos: c.number, family: f.name, at: at, draws: c.source.draws})
	f.inject()
}

// pause freezes a random node. It skips a node that is frozen already, so that scripts can rely on
// Swarm.PauseMax as the longest pause.
func (c *chaos) pause() {
	if n, d := c.node(), c.upTo(c.w.swarm.PauseMax); !n.Paused() {
		c.w.Pause(n, d)
	}
}

func (c *chaos) oneWay() {
	a, b := c.sides()
	d := c.upTo(c.w.swarm.CutMax)
	c.cutFor(d, oneWay(across(a, b)), "one-way cut %v -> %v", a, b)
}

func (c *chaos) clog() {
	a, b := c.pair()
	until := c.upTo(4 * time.Second)
	c.w.fault("", "clog %v -> %v for %v", a, b, brief(until))
	l := c.w.net.link(a, b)
	c.w.disturb(l, until)
	l.clogged = max(l.clogged, c.w.now+int64(until))
}

func (c *chaos) refuse() {
	a, b := c.pair()
	d, l := c.upTo(c.w.swarm.CutMax), c.w.net.link(a, b)
	c.w.fault("", "%v refuses connections of %v for %v", b, a, brief(d))
	c.w.disturb(l, d)
	l.rejects++
	c.w.unlessHealed(d, "no more refusals", func() { l.rejects-- })
}

func (c *chaos) node() *Node { return c.nodes[c.r.IntN(len(c.nodes))] }

func (c *chaos) pair() (a, b *Node) {
	a, b = c.node(), c.node()
	for len(c.nodes) > 1 && a == b {
		b = c.node()
	}
	return a, b
}

// upTo returns a random duration of up to about most. Half of the results are distributed
// uniformly, and the other half favour short durations.
func (c *chaos) upTo(most time.Duration) time.Duration {
	if c.r.IntN(2) == 0 {
		return time.Duration(c.r.Int64N(int64(most) + 1))
	}
	return logUniform(c.r, most/100+time.Microsecond, most+2*time.Microsecond)
}

// sides splits the nodes into two groups, neither of them empty.
func (c *chaos) sides() (a, b []*Node) {
	order := c.r.Perm(len(c.nodes))
	at := 1 + c.r.IntN(max(1, len(c.nodes)-1))
	for i, k := range order {
		if i < at {
			a = append(a, c.nodes[k])
		} else {
			b = append(b, c.nodes[k])
		}
	}
	return a, b
}

// oneWay returns only the links from one group of nodes to another. links must list each of them
// followed by its reverse direction, as the function across does.
func oneWay(links [][2]*Node) (half [][2]*Node) {
	for i := 0; i < len(links); i += 2 {
		half = append(half, links[i])
	}
	return half
}

// cutFor cuts links for the time d, all at the same moment.
func (c *chaos) cutFor(d time.Duration, links [][2]*Node, format string, args ...any) {
	what := fmt.Sprintf(format, args...)
	c.w.fault("", "%s for %v", what, brief(d))
	for _, l := range links {
		c.w.net.cut(l[0], l[1])
	}
	c.w.unlessHealed(d, "mend", func() {
		c.w.repair("", "repaired: %s", what)
		for _, l := range links {
			c.w.net.mend(l[0], l[1])
		}
	})
}

// partition splits the nodes into two random groups, and cuts the links between the groups for a
// random time.
func (c *chaos) partition() {
	a, b := c.sides()
	d := c.upTo(c.w.swarm.CutMax)
	c.cutFor(d, across(a, b), "partition %v | %v", a, b)
}

// cutAtChange asks a random node to leave, after which it restarts and joins again. At a random
// step of that cycle, just after the first process has seen the step, the network is partitioned.
func (c *chaos) cutAtChange() {
	a, b := c.sides()
	steps := []membership.Status{membership.Leaving, membership.Exiting, membership.Joining, membership.Up}
	step, delay, d := steps[c.r.IntN(len(steps))], c.upTo(2*c.w.swarm.LatencyBase), c.upTo(c.w.swarm.CutMax)
	c.w.Members().onStatus = func(m membership.Member) {
		if m.Status != step {
			return
		}
		c.w.Members().onStatus = nil
		c.w.after(delay, kindFault, "cut at a change", 0, func() {
			if c.on {
				c.cutFor(d, across(a, b), "partition %v | %v as %s becomes %v", a, b, m.Addr, step)
			}
		})
	}
	c.leave()
}

func (c *chaos) reject() {
	n, d := c.node(), max(c.upTo(c.w.swarm.CutMax), 1)
	c.w.Reject(n, d)
}

func (c *chaos) killProxy() {
	proxied := slices.DeleteFunc(slices.Clone(c.nodes), func(n *Node) bool { return !n.proxied })
	if len(proxied) == 0 {
		return
	}
	n, d := proxied[c.r.IntN(len(proxied))], max(c.upTo(c.w.swarm.CutMax), 1)
	c.w.KillProxy(n, d)
}

// partial cuts a random selection of one-way links between the nodes, for a random time.
func (c *chaos) partial() {
	var some [][2]*Node
	for _, l := range across(c.nodes, c.nodes) {
		if c.r.IntN(4) == 0 {
			some = append(some, l)
		}
	}
	d := c.upTo(c.w.swarm.CutMax)
	c.cutFor(d, some, "partial cut of %v", some)
}

// swizzle splits the nodes into two random groups, cuts the links between the groups one by one,
// and later restores them one by one.
func (c *chaos) swizzle() {
	a, b := c.sides()
	over, stay := c.upTo(10*time.Second), c.upTo(c.w.swarm.CutMax)
	c.w.fault("", "swizzle %v | %v over %v, for %v", a, b, brief(over), brief(stay))
	links := across(a, b)
	c.w.gradually(over, links, c.w.net.cut)
	c.w.unlessHealed(over+stay, "unswizzle", func() {
		c.w.repair("", "repairing: swizzle %v | %v", a, b)
		c.w.gradually(over, links, c.w.net.mend)
	})
}

func (c *chaos) sever() {
	a, b := c.pair()
	c.w.Sever(a, b)
}

// leave gracefully stops a random node, if it runs a cluster member. The node restarts after its
// [Relaunch] delay.
func (c *chaos) leave() {
	n := c.node()
	if p := n.proc; p != nil && p.cluster != nil {
		c.w.fault(n.name, "%v is asked to leave", n)
		p.Go(func() { p.sys.BeginStop("it was asked to leave") })
	}
}

func (c *chaos) crash() {
	n := c.node()
	if n.proc == nil {
		return
	}
	c.w.crash(n, c.r.IntN(2) == 0)
	number := n.incarnations
	c.w.after(c.upTo(c.w.swarm.RestartMax), kindFault, "restart "+n.name, uint64(number), func() {
		if n.incarnations == number {
			c.w.Restart(n)
		}
	})
}
