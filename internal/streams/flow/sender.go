package flow

import "fmt"

// maxStalls is the number of consecutive probes that must find the same batch missing before the
// stream fails.
const maxStalls = 30

// Sender is the producer's side of a stream. The zero value waits for a Receiver to join.
type Sender struct {
	session
	window Window
	// kept holds the batches that the receiver hasn't consumed. The elements of a batch are freed
	// once its receipt is acknowledged.
	kept []Frame
	// consumed is the number of batches that the receiver has consumed. It is also the sequence
	// number of the oldest batch that the sender still keeps.
	consumed uint64
	released Window // total size of the batches that the receiver has consumed
	// unasked counts the elements and bytes produced since the sender last asked the receiver for
	// more flow-control credit.
	unasked  Window
	received uint64
	sent     uint64

	// needsNoProbes is set if the stream's receiver has declared that it needs no periodic probe
	// frames to know that the sender is alive.
	needsNoProbes bool
	probes        uint64
	idle          int // timer ticks since the sender last probed the receiver
	// evaluated is the serial number of the last probe (request for an acknowledgement) that the
	// sender had sent when it last handled lost batches. Replies to probes up to that number are
	// outdated, and trigger no retransmission.
	evaluated uint64
	stalls    int // how often the receiver has reported the same batch as missing
}

// Limit returns how much the producer may have produced since the beginning. The producer may add an
// element as long as its total doesn't reach the limit.
func (s *Sender) Limit() Window { return s.released.plus(s.window) }

// Window returns how many unconsumed elements and bytes the receiver allows the sender to send. It
// is zero until the receiver's first [Credit] frame arrives.
func (s *Sender) Window() Window { return s.window }

// Step advances the sender by one input, and returns the actions that the caller must perform.
func (s *Sender) Step(in Input) (out Effects) {
	begins := s.phase == waiting
	if !s.step(&in, s.needsNoProbes && len(s.kept) == 0, &out) {
		return out
	}
	switch in.Kind {
	case Join:
		s.probe(&out)
	case Produce:
		in.Frame.Kind, in.Frame.Seq = Batch, s.produced()
		s.unasked = s.unasked.plus(in.Frame.amount())
		if !in.Frame.Last && s.unasked.Reaches(s.window.Quarter()) {
			in.Frame.WantsCredit, s.unasked = true, Window{}
		}
		s.kept = append(s.kept, in.Frame)
		s.transmit(&out)
	case Tick:
		s.idle++
		if s.idle >= idleTicks || s.ticks >= idleTicks || len(s.kept) > 0 || s.window == (Window{}) {
			s.probe(&out)
		}
	case Arrive:
		if begins && in.Frame.Kind == Credit {
			s.probe(&out) // tells the receiver that it is connected
		}
		if err := s.arrive(&in.Frame, &out); err != nil {
			s.close(err, &out)
		}
	}
	return out
}

func (s *Sender) produced() uint64 { return s.consumed + uint64(len(s.kept)) }

func (s *Sender) probe(out *Effects) {
	s.probes, s.idle = s.probes+1, 0
	out.Send = append(out.Send, Frame{Kind: Probe, Probe: s.probes, Sent: s.sent})
}

// transmit adds the batches that haven't been sent yet to out.Send. It does nothing until the
// receiver has granted its first flow-control credit.
func (s *Sender) transmit(out *Effects) {
	if s.window != (Window{}) {
		out.Send = append(out.Send, s.kept[s.sent-s.consumed:]...)
		s.sent = s.produced()
	}
}

func (s *Sender) arrive(f *Frame, out *Effects) error {
	switch {
	case f.Kind == Batch || f.Kind == Probe:
		return violation("produces too; a Source was taken for a Sink")
	case f.Kind != Credit:
		return nil
	case f.Consumed > f.Received || f.Received > s.sent || f.Sent > s.sent:
		return violation("has acknowledged batches that weren't sent")
	case f.Window.Elements == 0 || f.Window.Bytes == 0:
		return violation("has an empty window")
	}
	s.needsNoProbes = f.NeedsNoProbes
	s.window = Window{min(f.Window.Elements, ElementsMax), min(f.Window.Bytes, BytesMax)}
	for ; s.received < f.Received; s.received++ {
		batch := &s.kept[s.received-s.consumed]
		batch.Body, batch.Values, s.stalls = nil, nil, 0
	}
	for ; s.consumed < f.Consumed; s.consumed++ {
		s.released, s.kept = s.released.plus(s.kept[0].amount()), s.kept[1:]
	}
	if f.Probe > s.evaluated && s.received < f.Sent {
		if err := s.retransmit(f.Sent, out); err != nil {
			return err
		}
	}
	s.transmit(out)
	return nil
}

// retransmit resends the unacknowledged batches with a Seq below sent. They count as lost, because
// a later probe has reached the receiver. Large batches are resent with exponential backoff,
// because the other node may be refusing them.
func (s *Sender) retransmit(sent uint64, out *Effects) error {
	missing := s.kept[s.received-s.consumed : sent-s.consumed]
	s.evaluated = s.probes
	s.stalls++
	if s.stalls >= maxStalls {
		return fmt.Errorf("%w: a batch of %d bytes doesn't arrive, although the other end answers; look for dead letters on both nodes",
			ErrInterrupted, missing[0].Size)
	}
	if powerOfTwo := s.stalls&(s.stalls-1) == 0; powerOfTwo || missing[0].Size < smallBatch {
		out.Send, out.Resent = append(out.Send, missing...), len(missing)
	}
	return nil
}

// smallBatch is the size in bytes below which a lost batch is resent without backoff. With the
// default settings, such a batch fits into one frame of remoting.
const smallBatch = 128 << 10
