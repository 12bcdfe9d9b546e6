package core

import "slices"

// Consumer is the state machine of the receiving side. Its methods return a [Result] with the
// actions that the caller must perform.
type Consumer struct {
	typ     string
	window  uint64 // initial window size, in messages
	growing bool
	flow    uint64
	inviter uint64 // the only producer whose messages the consumer takes, or 0 for any

	attempt uint64 // number of the latest attempt to join the producer
	stream  Stream // current stream; zero until the producer has answered
	source  string // the name of the producer's stored queue, if it has one
	shared  bool   // whether the producer uses work pulling

	ready      [][]Item        // in-order batches that haven't been delivered yet
	outOfOrder map[uint64]Item // messages received after a gap, by sequence number
	contiguous uint64          // sequence number up to which all messages have arrived
	last       uint64          // highest sequence number received
	confirmed  uint64
	reported   uint64 // value of confirmed in the last Pull
	asked      uint64 // first sequence number of the last retransmission request
	quiet      bool   // nothing has arrived since the last tick

	// current is the flow-control window in effect: how many unconfirmed messages the producer may
	// send. It may have grown beyond the initial window.
	current uint64
	size    int    // largest average message size of any batch, in bytes
	granted uint64 // highest sequence number that the producer may send
	// before is the highest sequence number that the producer was allowed to send before the
	// consumer last raised that limit. The window grows only once that message has arrived.
	before uint64

	busy bool
	// delivered is the message last passed to the user's actor. It awaits confirmation while busy
	// is set.
	delivered Delivery
}

// Limits on the automatic growth of a consumer's window.
const (
	maxGrow   = 4000
	maxShared = 250     // maximum window with work pulling, in messages
	growSize  = 1 << 20 // maximum size of a grown window, in bytes
)

// Delivery is a message that is ready for the user's actor, with its position in the stream.
type Delivery struct {
	Stream Stream
	Seq    uint64
	Source string
	*Item
}

// Result lists the actions that the caller of a [Consumer] method must perform.
type Result struct {
	// Sends are messages to the producer.
	Sends []any
	// Next is the message to deliver to the user's actor, or nil. It points into the Consumer, and
	// is overwritten by the next delivery.
	Next *Delivery
	// Refused is the producer's reason for rejecting this consumer, or empty.
	Refused string
	// Dismissed is true if the producer has no more messages for this consumer, which should stop.
	Dismissed bool
}

// NewConsumer returns a consumer for messages of the type named typ. window is the maximum number
// of unconfirmed messages that the producer may send it. If the consumer is an entity, flow is the
// id of the producer's queue for that entity, as received in [Invite]; otherwise it is 0.
func NewConsumer(typ string, window int, flow uint64) *Consumer {
	c := &Consumer{typ: typ, window: uint64(window), flow: flow}
	c.reset(Stream{})
	return c
}

// Growing enables automatic growth of the flow-control window, and returns c. The producer may then
// send more unconfirmed messages if the consumer handles them faster than they arrive.
func (c *Consumer) Growing() *Consumer {
	c.growing = true
	return c
}

// InvitedBy makes the consumer stop if another producer than that of the given [Invite] answers. The
// invitation's flow would belong to another entity there.
func (c *Consumer) InvitedBy(invite Invite) { c.inviter = invite.Producer }

// reset clears the receive state and switches to the stream s. A zero s prepares a new attempt to
// join.
func (c *Consumer) reset(s Stream) {
	c.stream = s
	if s == (Stream{}) {
		c.attempt++
	}
	c.ready, c.outOfOrder = nil, map[uint64]Item{}
	c.contiguous, c.last, c.confirmed, c.reported, c.asked, c.quiet = 0, 0, 0, 0, 0, false
	c.current, c.granted, c.before, c.size = c.window, c.window, c.window, 0
}

// JoinAs joins again after a refusal, using typ as the name of the message type. It returns false
// if the refused attempt already used that name.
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

// Tick must be called once at the start, and then periodically. It sends a [Join] until the
// producer answers. After that, it requests a retransmission if there is a gap, or if nothing has
// arrived since the last tick.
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
		if c.inviter != 0 && m.Stream.Producer != c.inviter {
			out.Dismissed = true
		} else if c.stream == (Stream{}) && m.Stream.Attempt == c.attempt {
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
			// A producer that recalls its messages still records confirmations, and waits for the last.
			if c.busy && c.delivered.Stream == c.stream {
				out = c.Report()
			} else {
				out.Sends = []any{lastPull(c.stream, c.confirmed)}
			}
			c.reset(Stream{})
			c.join(&out)
		}
	case Items:
		c.take(m, &out)
	}
	return out
}

// ProducerStopped drops the undelivered messages of a durable producer, because its successor sends
// them again. The messages of any other producer stay, because they exist nowhere else.
func (c *Consumer) ProducerStopped() {
	if c.source != "" {
		c.reset(Stream{})
	}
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

// Confirm records that the user has confirmed message seq of stream s, and delivers the next
// message if there is one. Duplicate and stale confirmations have no effect.
func (c *Consumer) Confirm(s Stream, seq uint64) (out Result) {
	if !c.busy || c.delivered.Stream != s || c.delivered.Seq != seq {
		return out
	}
	c.busy = false
	// The stream may have been replaced while the user was handling the message. The confirmation
	// must not count for the new stream.
	switch c.stream {
	case s:
		c.advance(c.delivered.Ack, &out)
	case Stream{}:
		out.Sends = append(out.Sends, lastPull(s, seq))
	}
	c.deliver(&out)
	return out
}

// HasUnreported reports whether the producer hasn't been sent the latest confirmation.
func (c *Consumer) HasUnreported() bool { return c.reported < c.confirmed }

// Report returns a [Pull] with the confirmations that the producer hasn't been sent, if there are
// any. It doesn't advance the window, because [Consumer.grow] relies on large steps.
func (c *Consumer) Report() (out Result) {
	if c.HasUnreported() {
		c.reported = c.confirmed
		out.Sends = []any{Pull{Stream: c.stream, Confirmed: c.confirmed, UpTo: c.granted}}
	}
	return out
}

// FinalReport is like [Consumer.Report], but also repeats the confirmations that were already sent,
// because a consumer that stops can't repair a lost [Pull] later.
func (c *Consumer) FinalReport() Result {
	c.reported = 0
	return c.Report()
}

// deliver puts the next message into out.Next, unless the previous delivery is still unconfirmed.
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

// advance counts the current message as confirmed. It tells the producer immediately if ack is set
// or no further message is ready. Otherwise confirmations are batched, and sent after every half
// window, or when the caller asks for them with [Consumer.Report].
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

// grow is called when the consumer has run out of messages, and doubles the flow-control window, up
// to a maximum, if the window is the bottleneck.
//
// The consumer regularly tells the producer up to which sequence number it may send. The window
// counts as the bottleneck if the producer has reached the second newest of these limits. The
// newest limit isn't used, because it probably hasn't arrived at the producer yet.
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

// ask requests the retransmission of the first gap. If there is no gap, it requests all messages
// after the last one received.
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
	c.reported = c.confirmed
	out.Sends = append(out.Sends, Pull{Stream: c.stream, Confirmed: c.confirmed, UpTo: c.granted, From: from, Before: before})
}

func (c *Consumer) join(out *Result) {
	out.Sends = append(out.Sends, Join{Attempt: c.attempt, Type: c.typ, Window: c.window, Flow: c.flow})
}
