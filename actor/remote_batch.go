package actor

import "github.com/troupe-go/troupe/internal/actors/handle"

// batchMax is the maximum number of messages that a batch copies into the mailbox. Further messages
// are collected in mailbox segments, which the mailbox can adopt without copying.
const batchMax = 32

// batch holds consecutive messages that a connection has received for the same actor, so that they
// can be added to its mailbox in one step.
type batch struct {
	to  *process
	few []envelope
	// many holds the messages of a large batch, after the first 32 (batchMax) have been delivered.
	// The mailbox can adopt this slice without copying it. It may be nil.
	many []envelope
}

// Collect delivers a message to an actor of this system, now or later: at the latest when
// [port.Flush] is called, and always before messages that are collected later. A message
// that can't be delivered becomes a dead letter.
func (port) Collect(into *handle.Batch, to PID, msg any, from PID) {
	b, ok := into.Held.(*batch)
	if !ok {
		b = &batch{}
		into.Held = b
	}
	if b.to != to.p {
		b.flush()
		b.to = to.p
	}
	env := envelope{msg: msg, from: from.p}
	switch {
	case b.many != nil:
		if len(b.many) == maxSegment {
			b.deliverMany()
		}
	case len(b.few) < batchMax:
		b.few = append(b.few, env)
		return
	default:
		b.deliverFew()
		b.many = newSegment()
	}
	b.many = append(b.many, env)
}

// Flush delivers the messages that [port.Collect] has buffered.
func (port) Flush(collected *handle.Batch) {
	if b, ok := collected.Held.(*batch); ok {
		b.flush()
	}
}

func (b *batch) flush() {
	if len(b.few) > 0 {
		b.deliverFew()
	}
	if b.many != nil {
		if len(b.many) > 0 {
			b.deliverMany()
		}
		b.many = emptied(b.many)
	}
}

// cell returns the actor that the messages are for, if it is known without a lookup.
func (b *batch) cell() *cell {
	switch t := b.to.t.(type) {
	case *cell:
		return t
	case *pathTarget:
		return t.latest.Load()
	}
	return nil
}

// deliverFew delivers the received messages that have been collected in b.few to their receiver,
// and empties that slice.
func (b *batch) deliverFew() {
	taken := 0
	if c := b.cell(); c != nil {
		taken = c.deliverAll(b.few)
	}
	b.deliverEach(b.few[taken:])
	clear(b.few)
	b.few = b.few[:0]
}

// deliverMany delivers the block of messages in b.many. If the receiver's mailbox adopts the block
// instead of copying it, the batch receives an empty block in exchange.
func (b *batch) deliverMany() {
	taken := 0
	if c := b.cell(); c != nil {
		var other []envelope
		taken, other = c.deliverSegment(b.many)
		if other != nil {
			b.many = other
			return
		}
	}
	b.deliverEach(b.many[taken:])
	clear(b.many)
	b.many = b.many[:0]
}

// deliverEach delivers envs one by one to the current target of the ref b.to. It doesn't wait for a
// full mailbox, because the connection serves other actors too.
func (b *batch) deliverEach(envs []envelope) {
	for len(envs) > 0 { // a Handler that panics loses one message, not the connection
		b.to.sys.contain("Handler.Deliver", func() {
			for len(envs) > 0 {
				env := envs[0]
				envs = envs[1:]
				_ = offerTo(b.to.t, env) // a failed delivery is already a dead letter
			}
		})
	}
}
