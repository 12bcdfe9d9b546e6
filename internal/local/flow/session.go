package flow

import "time"

const (
	// TickInterval is the time between two inputs of the kind [Tick].
	TickInterval = time.Second
	// SilenceTicks is how many ticks a side waits for a frame before it gives up.
	SilenceTicks = 30
	// idleTicks is the interval of probes when nothing is outstanding.
	idleTicks = 5
	// restTicks is how long a side that may rest waits for a frame first. It outlasts the probes of a sender that doesn't rest.
	restTicks = idleTicks + 2
	// closeTicks is how often a Close is repeated.
	closeTicks = 5
)

// InputKind is the kind of an [Input].
type InputKind uint8

// The kinds, with the fields of Input that they use.
const (
	// Join: this side knows its peer, and begins. The other side begins with the first frame.
	Join InputKind = iota + 1
	// Arrive: Frame has come from the peer.
	Arrive
	// Tick: TickInterval has passed.
	Tick
	// Lose: the peer or its node has ended.
	Lose
	// Leave: this side ends with Err. Only a consumer that has seen the last batch leaves with nil.
	Leave
	// Produce, for a Sender: Frame is the next batch. The Sender sets its Kind and Seq.
	Produce
	// Consume, for a Receiver: the consumer is done with the oldest batch that was delivered.
	Consume
	// Supervise: the owner learns when the peer ends, and can watch the peer's node with a [Pulse]. So this side may rest.
	Supervise
	// Silence: the peer's node has been unreachable for SilenceTicks.
	Silence
)

// Input is something that happens to a side of a stream.
type Input struct {
	Kind  InputKind
	Frame Frame
	Err   error
}

// Effects is what the owner of a side has to do after a step, in the order of the fields.
type Effects struct {
	// Send has the frames for the peer. Resent of them are retransmissions.
	Send   []Frame
	Resent int
	// Deliver has batches for the consumer.
	Deliver []Frame
	// Ended is true once: the stream is over, because of Err.
	Ended bool
	Err   error
	// Stop is true once, with Ended or later: the side needs no more inputs.
	Stop bool
	// Rest is true only after a Tick: the side needs no ticks until its next other input. Until a frame arrives, the owner
	// must watch the peer's node.
	Rest bool
}

type phase uint8

const (
	waiting phase = iota // for the first frame of an unknown peer
	joining              // for the first frame of a known peer
	open
	closing // for the acknowledgement of a Close
	stopped
)

// session is what both sides have in common: the beginning, the end and failure detection.
type session struct {
	phase phase
	ticks int   // since the last frame, or since the first Close
	err   error // of the Close

	supervised bool
}

// step handles an input, and reports whether the side has to handle it too. calm says that the side has nothing to repeat.
func (s *session) step(in *Input, calm bool, out *Effects) bool {
	switch {
	case s.phase == stopped:
	case s.phase == closing:
		s.stepClosing(in, out)
	case in.Kind == Supervise:
		s.supervised = true
	case in.Kind == Silence:
		s.close(errSilent, out)
	case in.Kind == Join:
		s.phase = joining
		return true
	case in.Kind == Arrive && in.Frame.Kind == Close:
		out.Send = append(out.Send, Frame{Kind: Closed})
		s.stop(in.Frame.Err, out)
	case in.Kind == Arrive:
		s.phase, s.ticks = open, 0
		return true
	case in.Kind == Lose && s.phase == joining:
		s.stop(ErrAbsent, out)
	case in.Kind == Lose:
		s.stop(errLost, out)
	case in.Kind == Leave:
		s.close(in.Err, out)
	case in.Kind == Produce && s.supervised && calm: // the peer has owed no frame until now
		s.ticks = 0
		return true
	case in.Kind != Tick:
		return true
	case s.phase == open && s.supervised && calm:
		s.ticks++
		if s.ticks >= restTicks {
			s.ticks, out.Rest = 0, true
		}
	case s.phase != waiting:
		s.ticks++
		if s.ticks < SilenceTicks {
			return true
		}
		s.close(errSilent, out)
	}
	return false
}

func (s *session) stepClosing(in *Input, out *Effects) {
	switch {
	case in.Kind == Tick && s.ticks < closeTicks:
		s.ticks++
		out.Send = append(out.Send, Frame{Kind: Close, Err: s.err})
	case in.Kind == Tick, in.Kind == Lose, in.Kind == Arrive && (in.Frame.Kind == Closed || in.Frame.Kind == Close):
		s.phase, out.Stop = stopped, true
	}
}

// close ends the stream, and tells the peer if there is one.
func (s *session) close(err error, out *Effects) {
	if s.phase == waiting {
		s.stop(err, out)
		return
	}
	s.phase, s.ticks, s.err = closing, 0, err
	out.Send = append(out.Send, Frame{Kind: Close, Err: err})
	out.Ended, out.Err = true, err
}

func (s *session) stop(err error, out *Effects) {
	s.phase = stopped
	out.Ended, out.Err, out.Stop = true, err, true
}
