package simtest

import "time"

func brief(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

// lasting describes the duration of a fault, for which 0 means no limit.
func lasting(d time.Duration) string {
	if d <= 0 {
		return "until further notice"
	}
	return "for " + brief(d).String()
}

// Side returns nodes as a slice, for use as one side in [World.Partition] and similar methods.
func (w *World) Side(nodes ...*Node) []*Node { return nodes }

// Partition cuts every link between the two sides, in both directions, until [World.Heal].
func (w *World) Partition(a, b []*Node) {
	w.fault("", "partition %v | %v", a, b)
	w.cutAll(a, b)
	w.cutAll(b, a)
}

// OneWay blocks the traffic from the first group of nodes to the second until [World.Heal]. The
// links in the opposite direction aren't cut.
func (w *World) OneWay(from, to []*Node) {
	w.fault("", "cut %v -> %v", from, to)
	w.cutAll(from, to)
}

func (w *World) cutAll(from, to []*Node) {
	for _, a := range from {
		for _, b := range to {
			if a != b {
				w.net.cut(a, b)
			}
		}
	}
}

// Swizzle cuts the links between the two sides one by one, in random order, during the time
// d. They stay cut until [World.Heal].
func (w *World) Swizzle(d time.Duration, a, b []*Node) {
	w.fault("", "swizzle %v | %v over %v", a, b, brief(d))
	w.gradually(d, across(a, b), w.net.cut)
}

// Distance adds d to the latency of every message from one group of nodes to another. It
// replaces an earlier distance between those nodes, and stays after [World.Heal].
func (w *World) Distance(from, to []*Node, d time.Duration) {
	w.fault("", "%v -> %v take %v more", from, to, brief(d))
	for _, l := range oneWay(across(from, to)) {
		w.net.link(l[0], l[1]).far = d
	}
}

// unlessHealed calls f, a later step of a fault such as its end, after d. It doesn't if [World.Heal]
// has ended the fault by then, because f would undo a newer fault instead.
func (w *World) unlessHealed(d time.Duration, label string, f func()) {
	healed := w.net.healed
	w.after(d, kindFault, label, 0, func() {
		if w.net.healed == healed {
			f()
		}
	})
}

// gradually calls f for each link, at a random moment within d.
func (w *World) gradually(d time.Duration, links [][2]*Node, f func(from, to *Node)) {
	for _, l := range links {
		w.unlessHealed(w.net.between(0, d), "link "+l[0].name+">"+l[1].name, func() { f(l[0], l[1]) })
	}
}

// across returns the links between two sides, in both directions.
func across(a, b []*Node) (links [][2]*Node) {
	for _, x := range a {
		for _, y := range b {
			if x != y {
				links = append(links, [2]*Node{x, y}, [2]*Node{y, x})
			}
		}
	}
	return links
}

// Heal restores every link and ends every pause, outage and burst. Dead nodes stay dead, and broken
// connections stay broken.
func (w *World) Heal() {
	w.repair("", "all faults end")
	w.net.healed++
	for _, a := range w.nodes {
		for _, b := range w.nodes {
			l := w.net.link(a, b)
			wasCut := l.cuts > 0
			if wasCut || l.rejects > 0 {
				w.disturb(l, 0)
			}
			*l = link{far: l.far, disturbed: l.disturbed}
			if wasCut {
				w.net.flow(a, b)
			}
		}
		w.Resume(a)
	}
	for _, over := range w.bursts {
		over.Open()
	}
	w.disk.outages = 0
	for _, s := range w.services {
		s.outages = 0
	}
}

// Sever breaks every connection between a and b. Each end notices separately, through a reset or a
// timeout. New connections are possible at once.
func (w *World) Sever(a, b *Node) {
	w.fault("", "sever %v - %v", a, b)
	w.disturb(w.net.link(a, b), w.swarm.Linger)
	for _, c := range w.net.conns {
		x, y := c.ends[0].node, c.ends[1].node
		if (x == a && y == b || x == b && y == a) && !c.broken {
			c.sever()
		}
	}
}

// Forget silently breaks every connection between a and b, as a restarting firewall does. Bytes
// that are sent on those connections are lost, and the two ends notice only through timeouts. New
// connections work.
func (w *World) Forget(a, b *Node) {
	w.fault("", "forget %v - %v", a, b)
	w.disturb(w.net.link(a, b), 0)
	for _, c := range w.net.conns {
		x, y := c.ends[0].node, c.ends[1].node
		if (x == a && y == b || x == b && y == a) && !c.broken {
			c.vanish()
		}
	}
}

// Crash kills the node's process as kill -9 does. Its kernel closes the connections.
func (w *World) Crash(n *Node) { w.crash(n, true) }

// PowerOff turns the node's machine off. Its peers receive nothing from it, not even a TCP reset,
// until [World.Restart].
func (w *World) PowerOff(n *Node) {
	n.poweredOff = true
	w.crash(n, false)
}

func (w *World) crash(n *Node, told bool) {
	if n.proc == nil {
		return
	}
	if w.current != nil {
		w.fail("a node is crashed by the script or an event, not by what runs on it: use Node.Exit")
	}
	w.fault(n.name, "%s %s", n.name, map[bool]string{true: "killed; its machine tells the peers", false: "powered off; nobody is told"}[told])
	n.crashed, n.proc.crashed = max(w.Elapsed(), 1), true
	n.end(told)
}

// Stop asks the node's process to stop gracefully, as SIGTERM does: a member hands its work over
// and leaves. Stop doesn't wait; the returned condition holds once the process has exited. The node
// stays down until [World.Restart].
func (w *World) Stop(n *Node) (stopped Cond) {
	p := n.proc
	if p != nil && !p.stopped {
		p.stopped = true
		w.fault(n.name, "%v is asked to stop", n)
		p.Go(func() {
			if p.sys != nil {
				p.sys.BeginStop("it was asked to stop")
				p.Wait(p.sys.Stopped())
			}
			n.exit(p, "it has stopped")
		})
	}
	return func() string {
		if p == nil || p.dead {
			return ""
		}
		return n.name + " is still stopping"
	}
}

// Restart starts a new process on n, with the same address and a new UID. It does nothing if n has
// a running process.
func (w *World) Restart(n *Node) {
	if n.proc == nil {
		n.start()
	}
}

// Pause freezes the node's process for d, or until [World.Resume] if d is 0. Timers that
// become due meanwhile fire late, in one burst. If pauses overlap, the process continues when all
// of them have ended.
func (w *World) Pause(n *Node, d time.Duration) {
	p := n.proc
	if p == nil {
		return
	}
	w.fault(n.name, "%s paused %s", n.name, lasting(d))
	if !p.isPaused() {
		p.pausedAt = w.Elapsed()
	}
	p.pauses++
	if d <= 0 {
		return
	}
	resumed := p.resumed
	w.after(d, kindFault, "resume "+n.name, p.uid, func() {
		switch {
		case p.dead || p.resumed != resumed: // this pause is over, and a current one is newer
		case p.pauses > 1:
			p.pauses--
		default:
			w.repair(n.name, "%s resumes", n.name)
			p.resume()
		}
	})
}

// Resume continues the node's process, by ending every [World.Pause] of it.
func (w *World) Resume(n *Node) {
	if n.proc != nil {
		n.proc.resume()
	}
}

// Outage makes the database unavailable for d; 0 means until [World.Heal]. If outages overlap, the
// database returns when all of them have ended.
func (w *World) Outage(d time.Duration) { w.outage(&w.disk.availability, "the database", d) }

// availability holds the number of active outages of the database or of a [Service]. It has no type
// parameters, so the world can keep all services in one list.
type availability struct {
	name    string // name of the system's column in a report
	outages int
}

func (a *availability) isDown() bool { return a.outages > 0 }

// outage makes a unavailable for d. The log refers to a as subject.
func (w *World) outage(a *availability, subject string, d time.Duration) {
	w.fault(a.name, "%s is unavailable %s", subject, lasting(d))
	a.outages++
	if d > 0 {
		w.unlessHealed(d, "end of outage", func() {
			a.outages--
			if !a.isDown() {
				w.repair(a.name, "%s is back", subject)
			}
		})
	}
}

// SetSwarm sets the latencies and probabilities of the world, and the faults of
// [World.Chaos].
func (w *World) SetSwarm(s Swarm) {
	w.swarm = s.without(w.plan.off)
	w.drawn = w.swarm
}

// Swarm returns the world's current latency and fault settings.
func (w *World) Swarm() Swarm { return w.swarm }
