package flow

import "fmt"

// Receiver is the consumer's side of a stream. Make one with [NewReceiver].
type Receiver struct {
	session
	window    Window
	early     map[uint64]Frame // batches that have arrived out of order, by Seq
	delivered []batchInfo      // batches delivered to the consumer but not yet consumed
	held      Window           // total size of all received batches that aren't consumed
	largest   uint64           // bytes of the largest batch so far
	consumed  uint64
	complete  bool // whether the stream's final batch has been delivered
}

// batchInfo is the receiver's record of a delivered batch, which it keeps until the batch is
// consumed.
type batchInfo struct {
	memory      Window
	wantsCredit bool
}

func batchInfoOf(f *Frame) batchInfo {
	bytes := uint64(len(f.Body)) // don't trust Size, which the sender has set
	return batchInfo{Window{f.Count, max(min(f.Size, bytes), bytes/maxExpansion)}, f.WantsCredit}
}

// maxExpansion is the factor by which a batch's body may exceed its declared Size before the excess
// counts against the window. A body grows when a gateway translates the refs in it.
const maxExpansion = 8

// NewReceiver returns a Receiver that waits for a Sender to join.
func NewReceiver(w Window) *Receiver { return &Receiver{window: w} }

// Step advances the receiver by one input, and returns the actions that the caller must perform.
func (r *Receiver) Step(in Input) (out Effects) {
	if in.Kind == Arrive && in.Frame.Kind == Close && in.Frame.Err == nil {
		in.Frame.Err = fmt.Errorf("%w: the other end has closed it without a cause", ErrInterrupted)
	}
	if !r.step(&in, true, &out) {
		return out
	}
	switch in.Kind {
	case Join:
		r.credit(&Frame{}, &out)
	case Tick:
		if r.phase == joining {
			r.credit(&Frame{}, &out)
		}
	case Consume:
		oldest := r.delivered[0]
		r.delivered, r.consumed = r.delivered[1:], r.consumed+1
		r.held = r.held.minus(oldest.memory)
		if oldest.wantsCredit && !r.complete {
			r.credit(&Frame{}, &out)
		}
	case Arrive:
		if err := r.arrive(&in.Frame, &out); err != nil {
			r.close(err, &out)
		}
	}
	return out
}

func (r *Receiver) received() uint64 { return r.consumed + uint64(len(r.delivered)) }

func (r *Receiver) credit(probe *Frame, out *Effects) {
	out.Send = append(out.Send, Frame{
		Kind: Credit, Received: r.received(), Consumed: r.consumed, Window: r.window, Probe: probe.Probe, Sent: probe.Sent,
		NeedsNoProbes: r.supervised,
	})
}

func (r *Receiver) arrive(f *Frame, out *Effects) error {
	switch f.Kind {
	case Credit:
		return violation("consumes too; a Sink was taken for a Source")
	case Probe:
		r.credit(f, out)
	case Batch:
		return r.accept(f, out)
	}
	return nil
}

func (r *Receiver) accept(f *Frame, out *Effects) error {
	if _, again := r.early[f.Seq]; again || f.Seq < r.received() || r.complete {
		return nil
	}
	size := batchInfoOf(f).memory
	r.held, r.largest = r.held.plus(size), max(r.largest, size.Bytes)
	if f.Count == 0 && !f.Last || f.Seq-r.consumed > r.window.Elements ||
		r.held.Elements > r.window.Elements || r.held.Bytes > r.window.Bytes+r.largest {
		return violation("has exceeded its credit")
	}
	if f.Seq > r.received() {
		if r.early == nil {
			r.early = map[uint64]Frame{}
		}
		r.early[f.Seq] = *f
		return nil
	}
	for next, there := *f, true; there && !r.complete; next, there = r.early[r.received()] {
		delete(r.early, next.Seq)
		r.delivered, r.complete = append(r.delivered, batchInfoOf(&next)), next.Last
		out.Deliver = append(out.Deliver, next)
	}
	return nil
}
