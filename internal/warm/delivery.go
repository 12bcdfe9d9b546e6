package warm

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/forward"
)

// AnswerMax is the timeout of a request whose answer may have to wait for states. It is only a
// backstop: whoever asks gives up much earlier if nothing moves.
const AnswerMax = time.Hour

// Shipment describes the states to deliver, and their way.
type Shipment struct {
	// States holds the encoded states by id. The delivery doesn't modify them.
	States map[string][]byte
	// To is the receiver. It must pass each part to an [Assembly], and answer the part's sender, if
	// there is one, with the resulting [Ack].
	To actor.PID
	// Wrap returns the message that carries a part.
	Wrap func(Part) any
	// Patience is how long the delivery may make no progress before it fails. It is extended to
	// [ReachablePatience] while Reachable reports that the receiver's node answers heartbeats. Only
	// [Outflow.Tick] calls Reachable.
	Patience  time.Duration
	Reachable func() bool
	// Done is called once, on any goroutine, and must not block. If err is nil, all states have
	// arrived. Otherwise unconfirmed is the number of those that may not have.
	Done func(unconfirmed int, err error)
}

// Delivery sends states to their next host, and performs the effects of a [sender]. It is safe for
// concurrent use.
type Delivery struct {
	sys       *actor.System
	to        actor.PID
	wrap      func(Part) any
	done      func(unconfirmed int, err error)
	reachable func() bool
	parcel    ParcelID
	states    int // number of states in the parcel

	mu          sync.Mutex
	sender      sender
	parts       [][]Piece // the pieces of each part; nil for the parts that have arrived
	freed       uint64    // number of parts that have arrived, and are nil in parts
	unconfirmed int       // number of states whose last piece isn't in those parts
	answer      *openAsk  // the ask that awaits an Ack, or nil
	departures  forward.Progress
}

// openAsk is an ask for an [Ack]. A repeated request reuses it, so that a slow answer to the first
// one still counts.
type openAsk struct {
	promise actor.Promise
	over    actor.Latch
}

// Parcel returns the id under which the receiver knows the states.
func (d *Delivery) Parcel() ParcelID { return d.parcel }

// Cancel ends the delivery with an error, unless it has already ended.
func (d *Delivery) Cancel() { d.step(failed{errCancelled}) }

func (d *Delivery) tick(ran time.Duration) {
	departed := access.System(d.sys).Refs.Departed(d.to)
	d.mu.Lock()
	flowing := d.departures.Changed(departed)
	d.mu.Unlock()
	d.step(ticked{ran: ran, flowing: flowing, reachable: d.reachable()})
}

func (d *Delivery) step(in senderInput) {
	// The effect runs without the lock, because a send can fail at once, which is the next input.
	if perform := d.advance(in); perform != nil {
		perform()
	}
}

// advance takes a step under the lock, and returns the function that performs its effect, or nil.
func (d *Delivery) advance(in senderInput) (perform func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	effect := d.sender.step(in)
	d.freeConfirmed()
	switch e := effect.(type) {
	case request:
		if d.answer == nil || d.answer.over.IsOpen() {
			d.answer = d.newAsk()
		}
		parts, asker := d.partsOf(e), d.answer.promise.PID()
		return func() { d.sendInTurn(parts, asker, e.round) }
	case finish:
		answer, unconfirmed := d.answer, d.unconfirmed
		d.parts, d.answer = nil, nil
		return func() {
			if answer != nil {
				answer.promise.Fail(actor.ErrStopped)
			}
			d.done(unconfirmed, e.err)
		}
	}
	return nil
}

// freeConfirmed forgets the parts that have arrived, so that their states can be collected.
func (d *Delivery) freeConfirmed() {
	for ; d.freed < d.sender.confirmed; d.freed++ {
		for _, piece := range d.parts[d.freed] {
			if piece.Rest == 0 {
				d.unconfirmed--
			}
		}
		d.parts[d.freed] = nil
	}
}

// partsOf returns the parts to send for a request. If it has none, a part without pieces asks for
// the Ack.
func (d *Delivery) partsOf(r request) []Part {
	parts := make([]Part, max(r.end-r.first, 1))
	for i := range parts {
		parts[i] = Part{Parcel: d.parcel, States: uint64(d.states), Index: r.first + uint64(i)}
		if r.end > r.first {
			parts[i].Pieces = d.parts[parts[i].Index]
		}
	}
	return parts
}

func (d *Delivery) newAsk() *openAsk {
	a := &openAsk{}
	a.promise = d.sys.Promise(AnswerMax, func(answer any, err error) {
		a.over.Open()
		var in senderInput = failed{err}
		if err == nil {
			ack, ok := answer.(Ack)
			in = Ack{Parts: ack.Parts, Refused: ack.Refused || !ok}
		}
		// This goroutine may be reading or closing a connection, so it must not send.
		d.sys.Clock().AfterFunc(0, func() { d.step(in) })
	})
	return a
}

// sendInTurn sends the parts of a round when the throttle allows that.
func (d *Delivery) sendInTurn(parts []Part, asker actor.PID, round uint64) {
	throttle, addr, bytes := &nodeOf(d.sys).throttle, d.to.Location().Addr, 0
	for _, p := range parts {
		bytes += p.size()
	}
	throttle.acquire(addr, bytes, func() {
		d.send(parts, asker, func() {
			forward.AfterReceipt(d.sys, d.to, func() {
				throttle.release(addr, bytes)
				d.step(received{round})
			})
		})
	})
}

// send sends parts in order, the last one from asker, and then calls sent. It stops early after an
// error, or if the delivery has ended while the parts were waiting.
func (d *Delivery) send(parts []Part, asker actor.PID, sent func()) {
	if len(parts) == 0 || d.hasEnded() {
		sent()
		return
	}
	var from actor.PID
	if len(parts) == 1 {
		from = asker
	}
	TellWhenFree(d.sys, d.to, d.wrap(parts[0]), from, func(err error) {
		if err != nil {
			d.step(failed{err})
			sent()
			return
		}
		d.send(parts[1:], asker, sent)
	})
}

func (d *Delivery) hasEnded() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.sender.stage == ended
}

// TellWhenFree sends msg as soon as the connection has free capacity, and then calls sent with the
// error of the send. It doesn't block. The wait ends with an error if the connection stalls.
func TellWhenFree(sys *actor.System, to actor.PID, msg any, from actor.PID, sent func(error)) {
	retry, err := access.Direct.TellOrRetry(to, msg, from, true)
	if retry == nil {
		sent(err)
		return
	}
	retry.Notify(func() { sys.Clock().AfterFunc(0, func() { TellWhenFree(sys, to, msg, from, sent) }) })
}
