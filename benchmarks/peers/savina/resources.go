package savina

import "github.com/troupe-go/troupe/actor"

// This file holds the workloads in which many actors compete for a resource that one actor manages.
// Resources.java has the same programs for Pekko.

// The workload dictionary lets 20 clients make n requests each, one at a time, to an actor that
// holds a map. A tenth of the requests are writes. The result is the number of valid replies.

const (
	dictionaryClients = 20
	dictionaryKeys    = 4096
)

type (
	read struct {
		message
		key  int
		from ref
	}
	write struct {
		message
		key, value int
		from       ref
	}
	// entry is the reply to a read or write. It holds the key's value, or 0 if the key has none.
	entry struct {
		message
		value int
	}
)

func dictionary(ctx *actor.Context, n int) int {
	s := spawn(ctx, store{})
	for i := range dictionaryClients {
		actor.Tell(ctx, spawn(ctx, &client{store: s, remaining: n, random: seeded(i)}), start{})
	}
	return dictionaryClients
}

// store is the actor that holds the map.
type store map[int]int

func (s store) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case read:
		actor.Tell(ctx, m.from, entry{value: s[m.key]})
	case write:
		s[m.key] = m.value
		actor.Tell(ctx, m.from, entry{value: m.value})
	}
}

// client makes random requests. It always writes the value key+1, so it can check each reply.
type client struct {
	store     ref
	remaining int // number of requests still to send
	key       int // key of the latest request
	correct   int // number of valid replies
	random    random
}

func (c *client) Receive(ctx *actor.Context, msg Message) {
	if m, ok := msg.(entry); ok && (m.value == 0 || m.value == c.key+1) {
		c.correct++
	}
	if c.remaining == 0 {
		report(ctx, c.correct)
		return
	}
	c.remaining--
	c.key = c.random.below(dictionaryKeys)
	if c.random.below(10) == 0 {
		actor.Tell(ctx, c.store, write{key: c.key, value: c.key + 1, from: self(ctx)})
	} else {
		actor.Tell(ctx, c.store, read{key: c.key, from: self(ctx)})
	}
}

// The workload buffer lets 40 producers create n items each, which a manager with a buffer for 50
// items distributes to 40 consumers. Each producer numbers its items from 1, and the result is the
// sum of the numbers that the consumers have received.

const (
	producers      = 40
	consumers      = 40
	bufferCapacity = 50
	itemWork       = 100 // steps of computation to produce or consume an item
)

type (
	produce struct{ message }
	// item is a producer's product. The manager forwards it to a consumer.
	item struct {
		message
		value int
		from  ref
	}
	// consumed tells the manager that a consumer is ready for another item.
	consumed struct {
		message
		from ref
	}
)

func wantBuffer(n int) int { return producers * n * (n + 1) / 2 }

func boundedBuffer(ctx *actor.Context, n int) int {
	actor.Tell(ctx, spawn(ctx, &manager{perProducer: n, remaining: producers * n, root: self(ctx)}), start{})
	return consumers
}

// manager spawns the producers and consumers, and buffers the items that no consumer is ready for.
type manager struct {
	root        ref
	perProducer int // number of items that each producer creates
	remaining   int // number of items that have not been consumed yet
	items       queue[Message]
	paused      queue[ref] // producers that wait for free capacity
	idle        queue[ref] // consumers that wait for an item
}

func (b *manager) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case start:
		for i := range consumers {
			b.idle.push(spawn(ctx, &consumer{root: b.root, random: seeded(i)}))
		}
		for i := range producers {
			actor.Tell(ctx, spawn(ctx, &producer{limit: b.perProducer, random: seeded(i)}), produce{})
		}
	case item:
		if len(b.idle) > 0 {
			actor.Tell(ctx, b.idle.pop(), msg)
		} else {
			b.items.push(msg)
		}
		// Reserve capacity for one item from each producer, which may already be in the mailbox.
		if len(b.items) < bufferCapacity-producers {
			actor.Tell(ctx, m.from, produce{})
		} else {
			b.paused.push(m.from)
		}
	case consumed:
		if len(b.items) > 0 {
			actor.Tell(ctx, m.from, b.items.pop())
		} else {
			b.idle.push(m.from)
		}
		if len(b.paused) > 0 {
			actor.Tell(ctx, b.paused.pop(), produce{})
		}
		b.remaining--
		if b.remaining == 0 {
			for _, c := range b.idle {
				actor.Tell(ctx, c, finish{})
			}
		}
	}
}

// producer creates one item for each request of the manager, until it has reached its limit.
type producer struct {
	made, limit int
	random      random
}

func (p *producer) Receive(ctx *actor.Context, _ Message) {
	if p.made < p.limit {
		p.random.work(itemWork)
		p.made++
		actor.Tell(ctx, parent(ctx), item{value: p.made, from: self(ctx)})
	}
}

// consumer adds up the values of its items, and reports the sum when it is told to finish.
type consumer struct {
	root   ref
	sum    int
	random random
}

func (c *consumer) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case item:
		c.random.work(itemWork)
		c.sum += m.value
		actor.Tell(ctx, parent(ctx), consumed{from: self(ctx)})
	case finish:
		actor.Tell(ctx, c.root, result{value: c.sum})
	}
}

// The workload philosophers (dining philosophers) lets 20 philosophers at a round table eat n times
// each. Neighbours share a fork. A waiter grants both forks or neither, and a philosopher who is
// refused asks again at once, which counts as a retry.

const seats = 20

type (
	// hungry asks the waiter for both forks of a seat.
	hungry struct {
		message
		seat int
		from ref
	}
	// sated returns both forks of a seat to the waiter.
	sated struct {
		message
		seat int
	}
	granted struct{ message }
	refused struct{ message }
)

func philosophers(ctx *actor.Context, n int) int {
	w := spawn(ctx, &waiter{})
	for seat := range seats {
		actor.Tell(ctx, spawn(ctx, &philosopher{waiter: w, seat: seat, limit: n}), start{})
	}
	return seats
}

// waiter tracks which forks are in use. Seat i needs the forks i and i+1.
type waiter struct{ taken [seats]bool }

func (w *waiter) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case hungry:
		left, right := m.seat, (m.seat+1)%seats
		if w.taken[left] || w.taken[right] {
			actor.Tell(ctx, m.from, refused{})
			return
		}
		w.taken[left], w.taken[right] = true, true
		actor.Tell(ctx, m.from, granted{})
	case sated:
		w.taken[m.seat], w.taken[(m.seat+1)%seats] = false, false
	}
}

// philosopher asks for its forks until it has eaten limit meals.
type philosopher struct {
	waiter                      ref
	seat, limit, meals, retries int
}

func (p *philosopher) Receive(ctx *actor.Context, msg Message) {
	switch msg.(type) {
	case start:
		actor.Tell(ctx, p.waiter, hungry{seat: p.seat, from: self(ctx)})
	case refused:
		p.retries++
		actor.Tell(ctx, p.waiter, hungry{seat: p.seat, from: self(ctx)})
	case granted:
		actor.Tell(ctx, p.waiter, sated{seat: p.seat})
		p.meals++
		if p.meals < p.limit {
			actor.Tell(ctx, self(ctx), start{})
		} else {
			actor.Tell(ctx, parent(ctx), result{value: p.meals, retries: p.retries})
		}
	}
}

// The workload barber (sleeping barber) sends n customers, each a new actor, to a waiting room with
// 1,000 chairs. A customer who finds the room full is turned away and tries again at once, which
// counts as a retry. Customers arrive about as fast as the barber works, so a runtime that spawns
// actors quickly can fill the room and then spend most of its time on retries. The workload's time
// therefore depends on the number of retries more than on the runtime's speed.

const (
	chairs     = 1000
	barberWork = 1000 // bounds the random steps of computation for a haircut, and between arrivals
)

type (
	// enter announces a customer to the waiting room, which forwards it to the barber.
	enter struct {
		message
		customer ref
	}
	// turnedAway tells the street that a customer has found the waiting room full.
	turnedAway struct {
		message
		customer ref
	}
	wait     struct{ message } // tells a customer that it has a chair
	next     struct{ message } // tells the waiting room that the barber is free
	cutBegun struct{ message }
	cutDone  struct{ message }
)

func sleepingBarber(ctx *actor.Context, n int) int {
	actor.Tell(ctx, spawn(ctx, &street{room: spawn(ctx, &waitingRoom{asleep: true}), customers: n, random: seeded(1)}), start{})
	return 1
}

// street spawns the customers, and sends those that were turned away to the room again.
type street struct {
	room                       ref
	customers, served, retries int
	random                     random
}

func (s *street) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case start:
		for range s.customers {
			actor.Tell(ctx, s.room, enter{customer: spawn(ctx, customer{})})
			s.random.work(10 + s.random.below(barberWork))
		}
	case turnedAway:
		s.retries++
		actor.Tell(ctx, s.room, enter{customer: m.customer})
	case result:
		s.served++
		if s.served == s.customers {
			actor.Tell(ctx, parent(ctx), result{value: s.served, retries: s.retries})
		}
	}
}

// waitingRoom queues the customers, and passes them to the barber one at a time.
type waitingRoom struct {
	barber  ref
	asleep  bool // set while the barber has no customer
	waiting queue[Message]
}

func (r *waitingRoom) PreStart(ctx *actor.Context) error {
	r.barber = spawn(ctx, &barber{random: seeded(2)})
	return nil
}

func (r *waitingRoom) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case enter:
		switch {
		case r.asleep:
			r.asleep = false
			actor.Tell(ctx, r.barber, msg)
		case len(r.waiting) < chairs:
			r.waiting.push(msg)
			actor.Tell(ctx, m.customer, wait{})
		default:
			actor.Tell(ctx, m.customer, refused{})
		}
	case next:
		r.asleep = len(r.waiting) == 0
		if !r.asleep {
			actor.Tell(ctx, r.barber, r.waiting.pop())
		}
	}
}

// barber computes for a random time for each customer, and then asks the room for the next one.
type barber struct{ random random }

func (b *barber) Receive(ctx *actor.Context, msg Message) {
	c := msg.(enter).customer
	actor.Tell(ctx, c, cutBegun{})
	b.random.work(10 + b.random.below(barberWork))
	actor.Tell(ctx, c, cutDone{})
	actor.Tell(ctx, parent(ctx), next{})
}

// customer reports to the street when it is turned away or has had its haircut.
type customer struct{}

func (customer) Receive(ctx *actor.Context, msg Message) {
	switch msg.(type) {
	case refused:
		actor.Tell(ctx, parent(ctx), turnedAway{customer: self(ctx)})
	case cutDone:
		report(ctx, 1)
		ctx.Stop(ctx.Self())
	}
}

// The workload smokers (cigarette smokers) lets an arbiter put supplies on a table n times, each
// time for a random one of 200 smokers. The smoker frees the table before it smokes, so several
// smokers can compute in parallel.

const (
	smokers   = 200
	smokeWork = 1000 // bounds the random steps of computation for one cigarette
)

type (
	// supply lets a smoker smoke, which means computing for the given number of steps.
	supply struct {
		message
		steps int
		from  ref
	}
	tableFree struct{ message }
)

func cigaretteSmokers(ctx *actor.Context, n int) int {
	all := make([]ref, smokers)
	for i := range all {
		all[i] = spawn(ctx, &smoker{random: seeded(i)})
	}
	actor.Tell(ctx, spawn(ctx, &arbiter{smokers: all, remaining: n, random: seeded(1)}), tableFree{})
	return len(all)
}

// arbiter supplies a random smoker whenever the table is free.
type arbiter struct {
	smokers   []ref
	remaining int
	random    random
}

func (a *arbiter) Receive(ctx *actor.Context, _ Message) {
	if a.remaining == 0 {
		for _, s := range a.smokers {
			actor.Tell(ctx, s, finish{})
		}
		return
	}
	a.remaining--
	chosen := a.smokers[a.random.below(smokers)]
	actor.Tell(ctx, chosen, supply{steps: 10 + a.random.below(smokeWork), from: self(ctx)})
}

// smoker counts its supplies, and reports their number when it is told to finish.
type smoker struct {
	smoked int
	random random
}

func (s *smoker) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case supply:
		actor.Tell(ctx, m.from, tableFree{})
		s.random.work(m.steps)
		s.smoked++
	case finish:
		report(ctx, s.smoked)
	}
}
