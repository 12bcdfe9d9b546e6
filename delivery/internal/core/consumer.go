package core

import "slices"

// Consumer is the receiving end. Its methods return a [Result] for the caller to carry out.
type Consumer struct {
	typ     string
	window  uint64 // at first
	growing bool
	flow    uint64

	attempt uint64 // the number of the last stream that was asked for
	stream  Stream // zero until the producer has answered
	source  string // the name of the producer's stored queue, if it has one
	shared  bool   // other consumers could take the messages, too

	ready      [][]Item        // arrived in order and not delivered yet, as they came
	outOfOrder map[uint64]Item // arrived after one that is missing, by number
	contiguous uint64          // everything up to here has arrived
	last       uint64          // the highest number that has arrived
	confirmed  uint64
	asked      uint64 // the missing number that was asked for last
	quiet      bool   // nothing has arrived since the last tick

	current uint64 // the current window
	size    int    // bytes of a large message
	granted uint64 // the producer may send up to here
	before  uint64 // what was granted before that

	busy      bool
	delivered Delivery // the message that must be confirmed next, if busy
}

// How far a window grows.
const (
	maxGrow   = 4000
	maxShared = 250     // if others could take the messages that wait here
	growSize  = 1 << 20 // bytes that may wait in a window that has grown
)

// Delivery is a message for the user.
type Delivery struct {
	Stream Stream
	Seq    uint64
	Source string
	*Item
}

// Result is what the caller of a Consumer must do.
type Result struct {
	// Sends are messages to the producer.
	Sends []any
	// Next is the next message for the user, or nil. The Consumer uses it again for the one
	// after that.
	Next *Delivery
	// Refused says why there will never be a message.
	Refused string
	// Dismissed says that there is nothing more to come.
	Dismissed bool
}

// NewConsumer returns a consumer of messages of a type. Up to window messages are on their
// way or waiting for it. The flow is that of the invitation, or 0.
func NewConsumer(typ string, window int, flow uint64) *Consumer {
	c := &Consumer{typ: typ, window: uint64(window), flow: flow}
	c.reset(Stream{})
	return c
}

// Growing lets the window grow while the consumer is faster than messages can arrive.
func (c *Consumer) Growing() *Consumer {
	c.growing = true
	return c
}

// reset begins a stream, or the search for one.
func (c *Consumer) reset(s Stream) {
	c.stream = s
	if s == (Stream{}) {
		c.attempt++
	}
	c.ready, c.outOfOrder = nil, map[uint64]Item{}
	c.contiguous, c.last, c.confirmed, c.asked, c.quiet = 0, 0, 0, 0, false
	c.current, c.granted, c.before, c.size = c.window, c.window, c.window, 0
}

// JoinAs joins again after a refusal, with another name for the type. It returns false if the
// consumer has used that name for the refused attempt.
func (c *Consumer) JoinAs(typ string) (out Result, ok bool) {
	if typ == c.typ {
		return out, false
	}
	c.typ = typ
	c.reset(Stream{})
	c.join(&out)
	return out, true
}

// Busy reports whether a delivery waits for its confirmation.
func (c *Consumer) Busy() bool { return c.busy }

// Current returns the delivery that waits for its confirmation, and whether other consumers share
// the producer's messages. The consumer must be busy.
func (c *Consumer) Current() (_ Delivery, shared bool) { return c.delivered, c.shared }

// AppendWaitingIDs appends the IDs of the messages that have arrived and will follow the current one.
func (c *Consumer) AppendWaitingIDs(ids []uint64) []uint64 {
	for _, items := range c.ready {
		for _, i := range items {
			if !i.Skip {
				ids = append(ids, i.ID)
			}
		}
	}
	return ids
}

// Tick must be called at the start, and then regularly. It repeats what may have been lost.
func (c *Consumer) Tick() (out Result) {
	switch {
	case c.stream == (Stream{}):
		c.join(&out)
	case c.gap() || c.quiet:
		c.ask(&out)
	}
	c.quiet = true
	return out
}

// Step handles a message of the producer.
func (c *Consumer) Step(msg any) (out Result) {
	switch m := msg.(type) {
	case Joined:
		if c.stream == (Stream{}) && m.Stream.Attempt == c.attempt {
			c.reset(m.Stream)
			c.source, c.shared = m.Source, m.Shared
		}
	case Dismissed:
		out.Dismissed = m.Stream.Attempt == c.attempt
	case Refused:
		if c.stream == (Stream{}) && m.Attempt == c.attempt {
			out.Refused = m.Problem
		}
	case Gone:
		if m.Stream == c.stream && c.stream != (Stream{}) {
			c.reset(Stream{})
			c.join(&out)
		}
	case Items:
		c.take(m, &out)
	}
	return out
}

func (c *Consumer) take(m Items, out *Result) {
	if c.stream == (Stream{}) || m.Stream != c.stream || len(m.Items) == 0 {
		return
	}
	c.quiet = false
	c.size = max(c.size, m.Size/len(m.Items))
	if m.Seq == c.contiguous+1 && len(c.outOfOrder) == 0 && m.last() <= c.granted { // the usual case
		c.contiguous, c.last = m.last(), m.last()
		c.ready = append(c.ready, m.Items)
	} else {
		for at, i := range m.Items {
			c.arrive(m.Seq+uint64(at), i)
		}
	}
	if c.gap() && c.asked != c.contiguous+1 {
		c.ask(out)
	}
	c.deliver(out)
}

func (c *Consumer) arrive(seq uint64, i Item) {
	if seq <= c.contiguous || seq > c.granted {
		return
	}
	c.outOfOrder[seq], c.last = i, max(c.last, seq)
	for next, ok := c.outOfOrder[c.contiguous+1]; ok; next, ok = c.outOfOrder[c.contiguous+1] {
		c.contiguous++
		delete(c.outOfOrder, c.contiguous)
		c.ready = append(c.ready, []Item{next})
	}
}

// Confirm handles the user's confirmation of a delivery. Those that are repeated, or no
// longer expected, have no effect.
func (c *Consumer) Confirm(s Stream, seq uint64) (out Result) {
	if !c.busy || c.delivered.Stream != s || c.delivered.Seq != seq {
		return out
	}
	c.busy = false
	if s == c.stream {
		c.advance(c.delivered.Ack, &out)
	}
	c.deliver(&out)
	return out
}

// Report returns the last report to the producer, for the end of the consumer.
func (c *Consumer) Report() (out Result) {
	if c.stream != (Stream{}) {
		c.pull(&out, 0, 0)
	}
	return out
}

// deliver hands out the next message if the user is free.
func (c *Consumer) deliver(out *Result) {
	for !c.busy && len(c.ready) > 0 {
		i := &c.ready[0][0]
		c.ready[0] = c.ready[0][1:]
		if len(c.ready[0]) == 0 {
			c.ready = slices.Delete(c.ready, 0, 1)
		}
		if i.Skip {
			c.advance(i.Ack, out)
			continue
		}
		c.busy, c.delivered = true, Delivery{c.stream, c.confirmed + 1, c.source, i}
		out.Next = &c.delivered
	}
}

// advance counts a message as confirmed. It reports that at once if the producer waits for
// it or has nothing more on its way, and otherwise after every half window.
func (c *Consumer) advance(ack bool, out *Result) {
	c.confirmed++
	idle := c.contiguous == c.confirmed
	if idle {
		c.grow()
	}
	if ack || idle || c.confirmed+c.current >= c.granted+(c.current+1)/2 {
		c.pull(out, 0, 0)
	}
}

// grow doubles the window if the consumer is idle although the producer has sent all that it
// was allowed before the last report, which is probably still on its way.
func (c *Consumer) grow() {
	if !c.growing || c.contiguous < c.before {
		return
	}
	most := uint64(maxGrow)
	if c.shared {
		most = maxShared
	}
	c.current = max(c.window, min(2*c.current, most, uint64(growSize/max(c.size, 1))))
}

// gap reports whether a message is missing before one that has arrived.
func (c *Consumer) gap() bool { return c.last > c.contiguous }

// ask asks for the first messages that are missing: those of the gap or, without one, all
// that the producer has sent since.
func (c *Consumer) ask(out *Result) {
	from, before := c.contiguous+1, uint64(0)
	if c.gap() {
		for before = from + 1; before <= c.last; before++ {
			if _, ok := c.outOfOrder[before]; ok {
				break
			}
		}
	}
	c.asked = from
	c.pull(out, from, before)
}

func (c *Consumer) pull(out *Result, from, before uint64) {
	if upTo := c.confirmed + c.current; upTo > c.granted {
		c.before, c.granted = c.granted, upTo
	}
	out.Sends = append(out.Sends, Pull{Stream: c.stream, Confirmed: c.confirmed, UpTo: c.granted, From: from, Before: before})
}

func (c *Consumer) join(out *Result) {
	out.Sends = append(out.Sends, Join{Attempt: c.attempt, Type: c.typ, Window: c.window, Flow: c.flow})
}
