package savina

import "github.com/troupe-go/troupe/actor"

// This file holds the micro-benchmarks, each of which measures one basic operation of a runtime.
// Micro.java has the same programs for Pekko.

// The workload ping-pong lets two actors pass a message back and forth n times. Only one message is
// in flight, so it measures the time that it takes to wake an idle actor.

type (
	// ping asks its receiver to send a pong to from.
	ping struct {
		message
		from ref
	}
	pong struct{ message }
)

func pingPong(ctx *actor.Context, n int) int {
	actor.Tell(ctx, spawn(ctx, &pinger{partner: spawn(ctx, ponger{}), rounds: n}), start{})
	return 1
}

// pinger sends the next ping whenever a pong arrives, and reports the number of pongs.
type pinger struct {
	partner       ref
	rounds, pongs int
}

func (p *pinger) Receive(ctx *actor.Context, msg Message) {
	if _, ok := msg.(pong); ok {
		p.pongs++
	}
	if p.pongs < p.rounds {
		actor.Tell(ctx, p.partner, ping{from: self(ctx)})
	} else {
		report(ctx, p.pongs)
	}
}

// ponger answers each ping.
type ponger struct{}

func (ponger) Receive(ctx *actor.Context, msg Message) { actor.Tell(ctx, msg.(ping).from, pong{}) }

// The workload counting lets one actor send n messages to another, which counts them. It measures
// the throughput of a single mailbox.

type increment struct{ message }

func counting(ctx *actor.Context, n int) int {
	c := spawn(ctx, &counter{})
	for range n {
		actor.Tell(ctx, c, increment{})
	}
	actor.Tell(ctx, c, finish{})
	return 1
}

// counter counts increments, and reports their number when it is told to finish.
type counter struct{ count int }

func (c *counter) Receive(ctx *actor.Context, msg Message) {
	switch msg.(type) {
	case increment:
		c.count++
	case finish:
		report(ctx, c.count)
	}
}

// The workload fj-through (fork-join throughput) lets one actor send n messages to each of 60
// counters, in turn. It measures the throughput of many mailboxes at once.

const forkJoinWorkers = 60

func forkJoinThroughput(ctx *actor.Context, n int) int {
	workers := make([]ref, forkJoinWorkers)
	for i := range workers {
		workers[i] = spawn(ctx, &counter{})
	}
	for range n {
		for _, w := range workers {
			actor.Tell(ctx, w, increment{})
		}
	}
	for _, w := range workers {
		actor.Tell(ctx, w, finish{})
	}
	return len(workers)
}

// The workload fj-create (fork-join creation) lets one actor spawn n children, each of which
// answers one message and stops. It measures the cost of starting and stopping an actor.

func forkJoinCreation(ctx *actor.Context, n int) int {
	for range n {
		actor.Tell(ctx, spawn(ctx, oneShot{}), start{})
	}
	return n
}

// oneShot reports the result 1 for its first message, and stops.
type oneShot struct{}

func (oneShot) Receive(ctx *actor.Context, _ Message) {
	report(ctx, 1)
	ctx.Stop(ctx.Self())
}

// The workload fibonacci computes the first Fibonacci number that is at least n, with one actor for
// each recursive call. It measures a deep tree of short-lived actors.

// term asks for the Fibonacci number with the given index.
type term struct {
	message
	index int
}

// firstFibonacci returns the first Fibonacci number that is not below atLeast, and its index.
func firstFibonacci(atLeast int) (index, value int) {
	index, value = 2, 1
	for before := 1; value < atLeast; index++ {
		before, value = value, before+value
	}
	return index, value
}

func wantFibonacci(n int) int {
	_, value := firstFibonacci(n)
	return value
}

func fibonacci(ctx *actor.Context, n int) int {
	index, _ := firstFibonacci(n)
	actor.Tell(ctx, spawn(ctx, &adder{}), term{index: index})
	return 1
}

// adder computes one Fibonacci number by adding the results of two children.
type adder struct{ sum, answers int }

func (a *adder) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case term:
		if m.index <= 2 {
			report(ctx, 1)
			ctx.Stop(ctx.Self())
			return
		}
		actor.Tell(ctx, spawn(ctx, &adder{}), term{index: m.index - 1})
		actor.Tell(ctx, spawn(ctx, &adder{}), term{index: m.index - 2})
	case result:
		a.sum += m.value
		a.answers++
		if a.answers == 2 {
			report(ctx, a.sum)
			ctx.Stop(ctx.Self())
		}
	}
}

// The workload thread-ring passes a token n times to the next actor in a ring of 100. It measures
// the cost of switching between actors.

const ringActors = 100

// token travels around the ring, and counts how often it has been passed on.
type token struct {
	message
	hops int
}

func threadRing(ctx *actor.Context, n int) int {
	ring := make([]ref, ringActors)
	for i := range ring {
		ring[i] = spawn(ctx, &relay{ring: ring, next: (i + 1) % ringActors, limit: n})
	}
	actor.Tell(ctx, ring[0], token{})
	return 1
}

// relay is one actor of the ring. It reports the hops of the token when they reach the limit.
type relay struct {
	ring  []ref // shared; filled before the first message is sent, and then only read
	next  int   // index of the next actor in ring
	limit int
}

func (r *relay) Receive(ctx *actor.Context, msg Message) {
	if hops := msg.(token).hops; hops < r.limit {
		actor.Tell(ctx, r.ring[r.next], token{hops: hops + 1})
	} else {
		report(ctx, hops)
	}
}

// The workload chameneos sends 100 creatures to a mall, which pairs them n times. Both partners of
// a meeting change their colour and return to the mall, so many senders compete for its mailbox.
// The result is 2n, because both partners count each meeting.

const creatures = 100

type (
	// meet asks the mall for a partner. The mall forwards it to the creature that is waiting.
	meet struct {
		message
		colour int
		from   ref
	}
	// change tells a creature the colour that it has after a meeting.
	change struct {
		message
		colour int
	}
)

func chameneos(ctx *actor.Context, n int) int {
	m := spawn(ctx, &mall{meetings: n})
	for i := range creatures {
		actor.Tell(ctx, spawn(ctx, &creature{mall: m, colour: i % 3}), start{})
	}
	return creatures
}

// mall pairs its visitors. After the last meeting, it tells each visitor to finish.
type mall struct {
	meetings int // number of meetings that remain
	waiting  ref // the creature that has no partner yet, if any
}

func (m *mall) Receive(ctx *actor.Context, msg Message) {
	visitor := msg.(meet).from
	switch {
	case m.meetings == 0:
		actor.Tell(ctx, visitor, finish{})
	case m.waiting.IsZero():
		m.waiting = visitor
	default:
		actor.Tell(ctx, m.waiting, msg)
		m.waiting = ref{}
		m.meetings--
	}
}

// creature visits the mall until it is told to finish, and then reports its number of meetings.
type creature struct {
	mall             ref
	colour, meetings int
}

func (c *creature) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case meet:
		c.colour = (6 - c.colour - m.colour) % 3 // the third colour, or the same if both are equal
		c.meetings++
		actor.Tell(ctx, m.from, change{colour: c.colour})
	case change:
		c.colour = m.colour
		c.meetings++
	case finish:
		report(ctx, c.meetings)
		return
	}
	actor.Tell(ctx, c.mall, meet{colour: c.colour, from: self(ctx)})
}

// The workload big lets each of 120 actors ping a random one of them and wait for the answer, n
// times. It measures many-to-many messaging.

const bigActors = 120

func big(ctx *actor.Context, n int) int {
	all := make([]ref, bigActors)
	for i := range all {
		all[i] = spawn(ctx, &peer{all: all, rounds: n, random: seeded(i)})
	}
	for _, p := range all {
		actor.Tell(ctx, p, start{})
	}
	return len(all)
}

// peer sends its own pings one at a time, and answers those of the other peers.
type peer struct {
	all           []ref // shared; filled before the first message is sent, and then only read
	rounds, pongs int
	random        random
}

func (p *peer) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case ping:
		actor.Tell(ctx, m.from, pong{})
		return
	case pong:
		p.pongs++
	}
	if p.pongs < p.rounds {
		actor.Tell(ctx, p.all[p.random.below(len(p.all))], ping{from: self(ctx)})
	} else {
		report(ctx, p.pongs)
	}
}
