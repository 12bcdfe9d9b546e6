package savina

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// This file holds the workloads that divide a computation among a tree or a pipeline of actors.
// Parallel.java has the same programs for Pekko.

// The workload cobweb (unbalanced cobwebbed tree) grows a tree of up to n actors, and then counts
// them in a traversal. Every new node asks the trunk whether it may spawn 10 children, and the
// trunk allows that for a random half of them until the tree is full.

const (
	branching = 10  // number of children of a node that grows
	nodeWork  = 100 // steps of computation when a node starts, and when it is traversed
)

type (
	// mayGrow asks the trunk whether a new node may spawn children. A refusal has no reply.
	mayGrow struct {
		message
		from ref
	}
	grow     struct{ message }
	traverse struct{ message }
)

// wantCobweb returns the size of the largest tree of at most n nodes: the first node, and whole
// sets of children.
func wantCobweb(n int) int { return 1 + (n-1)/branching*branching }

func cobwebbedTree(ctx *actor.Context, n int) int {
	actor.Tell(ctx, spawn(ctx, &trunk{limit: n, random: seeded(1)}), start{})
	return 1
}

// trunk decides which nodes may grow, and starts the traversal when the tree is complete.
type trunk struct {
	first  ref
	limit  int // maximum number of nodes
	nodes  int // number of nodes that exist or have been allowed
	asked  int // number of nodes that have asked whether they may grow
	random random
}

func (t *trunk) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case start:
		t.first, t.nodes = spawn(ctx, &node{trunk: self(ctx), random: seeded(1)}), 1
		actor.Tell(ctx, t.first, start{})
	case mayGrow:
		t.asked++
		// If no other node is going to ask, a refusal would leave the tree too small.
		last := t.asked == t.nodes
		if t.nodes+branching <= t.limit && (last || t.random.below(2) == 0) {
			t.nodes += branching
			actor.Tell(ctx, m.from, grow{})
		} else if last {
			actor.Tell(ctx, t.first, traverse{})
		}
	case result:
		report(ctx, m.value)
	}
}

// node is one actor of the tree. In the traversal, it reports the size of its subtree.
type node struct {
	trunk       ref
	children    []ref
	answers     int // number of children that have reported
	descendants int // sum of their reports
	random      random
}

func (n *node) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case start:
		n.random.work(nodeWork)
		actor.Tell(ctx, n.trunk, mayGrow{from: self(ctx)})
	case grow:
		n.children = make([]ref, branching)
		for i := range n.children {
			n.children[i] = spawn(ctx, &node{trunk: n.trunk, random: seeded(i)})
			actor.Tell(ctx, n.children[i], start{})
		}
	case traverse:
		n.random.work(nodeWork)
		for _, child := range n.children {
			actor.Tell(ctx, child, msg)
		}
		if n.children == nil {
			report(ctx, 1)
		}
	case result:
		n.descendants += m.value
		n.answers++
		if n.answers == branching {
			report(ctx, n.descendants+1)
		}
	}
}

// The workload radix-sort passes n random numbers through a pipeline with one actor for each of
// their 60 bits, starting with the lowest. The result is a checksum of the numbers in the order in
// which they leave the pipeline.

const bits = 60

// number carries one value through the pipeline of radix-sort or sieve.
type number struct {
	message
	value int
}

// digest adds value to a checksum that depends on the order of the values.
func digest(sum, value int) int { return 31*sum + value }

func wantRadixSort(n int) (sum int) {
	r, values := seeded(1), make([]int, n)
	for i := range values {
		values[i] = r.next()
	}
	slices.Sort(values)
	for _, v := range values {
		sum = digest(sum, v)
	}
	return sum
}

func radixSort(ctx *actor.Context, n int) int {
	first := spawn(ctx, &checker{remaining: n})
	for bit := bits - 1; bit >= 0; bit-- {
		first = spawn(ctx, &stage{next: first, mask: 1 << bit, remaining: n})
	}
	r := seeded(1)
	for range n {
		actor.Tell(ctx, first, number{value: r.next()})
	}
	return 1
}

// stage sorts by one bit. It forwards the numbers in which that bit is 0 at once, and the others
// after the last number has arrived.
type stage struct {
	next      ref
	mask      int       // selects the bit of this stage
	remaining int       // count of the numbers that have not arrived yet
	held      []Message // numbers in which the bit is 1
}

func (s *stage) Receive(ctx *actor.Context, msg Message) {
	if msg.(number).value&s.mask == 0 {
		actor.Tell(ctx, s.next, msg)
	} else {
		s.held = append(s.held, msg)
	}
	s.remaining--
	if s.remaining == 0 {
		for _, m := range s.held {
			actor.Tell(ctx, s.next, m)
		}
		s.held = nil
	}
}

// checker is the end of the pipeline. It reports the checksum of the sorted numbers.
type checker struct{ remaining, sum int }

func (c *checker) Receive(ctx *actor.Context, msg Message) {
	c.sum = digest(c.sum, msg.(number).value)
	c.remaining--
	if c.remaining == 0 {
		report(ctx, c.sum)
	}
}

// The workload sieve (sieve of Eratosthenes) counts the primes below n. The odd numbers pass
// through a pipeline of filters, which grows by one actor for every 10 primes.

const primesPerFilter = 10

// wantSieve counts the primes below n. It always includes 2, because the first filter starts with
// that prime.
func wantSieve(n int) (primes int) {
	n = max(n, 3)
	composite := make([]bool, n)
	for i := 2; i < n; i++ {
		if !composite[i] {
			primes++
			for k := 2 * i; k < n; k += i {
				composite[k] = true
			}
		}
	}
	return primes
}

func sieve(ctx *actor.Context, n int) int {
	first := spawn(ctx, &filter{root: self(ctx), primes: []int32{2}})
	for candidate := 3; candidate < n; candidate += 2 {
		actor.Tell(ctx, first, number{value: candidate})
	}
	actor.Tell(ctx, first, result{})
	return 1
}

// filter discards the multiples of its primes. A number that passes the last filter is a new prime.
type filter struct {
	root, next ref
	primes     []int32
}

func (f *filter) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case number:
		candidate := int32(m.value)
		for _, p := range f.primes {
			if candidate%p == 0 {
				return
			}
		}
		switch {
		case !f.next.IsZero():
			actor.Tell(ctx, f.next, msg)
		case len(f.primes) < primesPerFilter:
			f.primes = append(f.primes, candidate)
		default:
			f.next = spawn(ctx, &filter{root: f.root, primes: []int32{candidate}})
		}
	case result:
		// This message follows the last candidate, and adds up the primes of all filters.
		to := f.next
		if to.IsZero() {
			to = f.root
		}
		actor.Tell(ctx, to, result{value: m.value + len(f.primes)})
	}
}
