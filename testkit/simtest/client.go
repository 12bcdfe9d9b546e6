package simtest

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// clientLatency is the mean time of a round trip between a client and a node.
const clientLatency = 2 * time.Millisecond

// Client simulates a user of the service under test, and sends requests to the nodes with [Call].
// It runs outside the nodes, so it survives their faults. [World.Load] and [World.Client] create
// clients; set their fields before making a call.
type Client struct {
	// Timeout is how long one attempt waits for its answer. Default: 3 s.
	Timeout time.Duration
	// Attempts is the maximum number of times that a request is sent. Default: 5.
	Attempts int
	// Backoff is the wait between two attempts. Default: from 100 ms to 2 s.
	Backoff actor.Backoff
	// Retry reports whether an attempt that returned err is repeated. Default: after every error.
	Retry func(err error) bool
	// Nodes lists the nodes to which the client sends requests. Default: all nodes that have a
	// program.
	Nodes []*Node

	w      *World
	name   string
	number int
	rng    *rand.Rand
	// own is the random generator for backoff and for choosing nodes. It is separate from
	// [Client.Rand], so that retries don't change the numbers that the test draws.
	own *rand.Rand
}

func (w *World) newClient(name string, number int) *Client {
	return &Client{
		Timeout: 3 * time.Second, Attempts: 5, Backoff: actor.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second},
		w: w, name: name, number: number, rng: w.Rand(name), own: w.Rand(name + "/attempts"),
	}
}

// Client returns a client for the script itself, for example to read the results after the faults.
func (w *World) Client() *Client {
	w.scripted++
	return w.newClient(fmt.Sprint("script/", w.scripted), 0)
}

// Number returns the sequence number of the client's operation within its [Load], starting at 1.
// Derive ids from it rather than from your own counter: it stays the same when a failing run is
// shrunk by omitting other operations.
func (c *Client) Number() int { return c.number }

// Rand returns the client's own random generator. Its numbers stay the same when a failing run is
// shrunk by omitting other operations.
func (c *Client) Rand() *rand.Rand { return c.rng }

// Sleep blocks the client for d.
func (c *Client) Sleep(d time.Duration) {
	var over actor.Latch
	c.w.after(d, kindTimer, "sleep", 0, func() { over.Open() })
	c.w.wait(c.w.caller(), &over)
}

// Call sends a request to a random node that is ready, as a load balancer would, and waits for the
// answer. A node is ready once its program has returned. handle runs in that node's process, like
// the handler of an HTTP request: it may block, its context ends with the client's timeout, and it
// dies with the process. Requests are subject to RequestLost, AnswerLost and RequestLate of the
// world's [Swarm].
//
// Call repeats an attempt that fails, so handle may run several times for one request. It returns
// the error of the last attempt: that of handle, [ErrNoAnswer] or [ErrRefused]. An earlier attempt
// may have taken effect.
func Call[Req, Resp any](c *Client, request Req, handle func(ctx context.Context, n *Node, request Req) (Resp, error)) (Resp, error) {
	for n := 1; ; n++ {
		answer, err := attempt(c, n, request, handle)
		c.w.availability.Requests++
		if err == nil {
			c.w.availability.Answered++
		}
		if err == nil || n >= c.Attempts || c.Retry != nil && !c.Retry(err) {
			return answer, err
		}
		c.Sleep(c.Backoff.Delay(n-1, c.own))
	}
}

func attempt[Req, Resp any](c *Client, number int, request Req, handle func(context.Context, *Node, Req) (Resp, error)) (Resp, error) {
	var none Resp
	w, caller := c.w, c.w.caller()
	if c.Timeout <= 0 {
		w.fail(fmt.Sprintf("Client.Timeout is %v: it must be positive", c.Timeout))
	}
	p := c.pick()
	if p == nil {
		return none, fmt.Errorf("no node is ready: %w", ErrRefused)
	}
	key := w.identify(c.name)
	t := newTrip[Resp](w, p.node.name, key, clientLatency, c.Timeout)
	if w.chronicle.detailed {
		t.entry = w.record(entry{topic: topicRequest, column: columnClients, peer: p.node.name, text: describe(request)})
		if number > 1 {
			t.entry.text += fmt.Sprintf(" (attempt %d)", number)
		}
	}
	return t.run(context.Background(), func() {
		p.Go(func() {
			ctx := ending.WithDeadline(clock{p}.Now().Add(t.timeout))
			defer ctx.End(context.Canceled)
			defer clock{p}.AfterFunc(t.timeout, func() { ctx.End(context.DeadlineExceeded) }).Stop()
			answer, err := handle(ctx, p.node, request)
			t.reply(caller, answer, err)
		})
	})
}

// pick returns the process of a random node that is ready, or nil.
func (c *Client) pick() *process {
	nodes, draw := c.Nodes, c.own.Uint32()
	if nodes == nil {
		nodes = c.w.nodes
	}
	var ready []*process
	for _, n := range nodes {
		if p := n.proc; p != nil && (p.ready() || n.boot == nil && c.Nodes != nil) {
			ready = append(ready, p)
		}
	}
	if len(ready) == 0 {
		return nil
	}
	return ready[int(draw>>1)%len(ready)]
}

// Load describes a workload for [World.Load]: operations that start at random times, each with its
// own [Client].
type Load struct {
	// Rate is the mean number of operations that begin in a second. Default: 10.
	Rate float64
	// For is how long the workload keeps starting new operations. Default: 1 minute.
	For time.Duration
	// Clients is the maximum number of concurrent operations. An operation that is due while all
	// clients are busy is skipped. Default: 16. With more, a [History] takes longer to check.
	Clients int
}

// Load starts the workload l, which calls operation at random times, and returns immediately. The
// operations run while the script advances time, for example in [World.Chaos], and they may block.
// The returned condition holds when the last operation has returned.
func (w *World) Load(l Load, operation func(c *Client)) (done Cond) {
	w.t.Helper()
	if !(l.Rate >= 0) || math.IsInf(l.Rate, 0) || l.For < 0 || l.Clients < 0 || operation == nil {
		w.fail(fmt.Sprintf("Load needs an operation, and a Rate, For and Clients that are finite and not negative: %+v", l))
	}
	a := &arrivals{w: w, id: operationID{load: w.used.loads}, operation: operation,
		rate: cmp.Or(l.Rate, 10), clients: cmp.Or(l.Clients, 16), rng: w.Rand(fmt.Sprint("load/", w.used.loads))}
	w.used.loads++
	a.from, a.until = w.window(cmp.Or(l.For, time.Minute))
	a.origin = w.Elapsed() - a.from
	if w.plan.operations != nil {
		a.planned = map[operationID]bool{}
		for _, id := range w.plan.operations {
			a.planned[id] = true
		}
	}
	a.schedule()
	return func() string {
		switch {
		case a.at < a.until:
			return "operations still begin"
		case a.running > 0:
			return fmt.Sprintf("%d operations haven't returned", a.running)
		}
		return ""
	}
}

// arrivals starts the operations of a Load. Their times depend on the seed alone.
type arrivals struct {
	w         *World
	operation func(*Client)
	rate      float64
	clients   int
	rng       *rand.Rand
	// planned holds the operations to run when a failing seed is replayed with fewer operations, to
	// simplify the failure. If it is nil, all operations run.
	planned map[operationID]bool

	origin      time.Duration // virtual time from which operation times are measured
	from, until time.Duration
	id          operationID   // id of the next operation to start
	at          time.Duration // start time of the next operation, relative to origin
	running     int
}

func (a *arrivals) schedule() {
	for {
		a.id.number++
		// Draw the gap even for an operation that a shrunk run omits, so that the remaining
		// operations keep their times.
		gap := min(a.rng.ExpFloat64()/a.rate, a.until.Seconds()+1)
		a.at += max(time.Duration(gap*float64(time.Second)), 1)
		if a.at >= a.until {
			return
		}
		if a.at >= a.from && (a.planned == nil || a.planned[a.id]) {
			a.w.after(a.origin+a.at-a.w.Elapsed(), kindTimer, "operation", uint64(a.id.number), a.begin)
			return
		}
	}
}

func (a *arrivals) begin() {
	defer a.schedule()
	if a.running == a.clients {
		return
	}
	w := a.w
	w.used.begins(a.at)
	w.used.operations = append(w.used.operations, a.id)
	c := w.newClient(fmt.Sprintf("load/%d/%d", a.id.load, a.id.number), a.id.number)
	a.running++
	w.outsider().Go(func() {
		defer func() { a.running-- }()
		a.operation(c)
	})
}
