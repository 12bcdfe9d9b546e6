package flow

import "time"

const (
	// TickInterval is the time between two inputs of the kind [Tick].
	TickInterval = time.Second
	// SilenceTicks is how many ticks a side waits for a frame before it gives up.
	SilenceTicks = 30
	// idleTicks is the number of ticks between a sender's probes while no batch is outstanding.
	idleTicks = 5
	// dormantAfterTicks is the number of ticks without a frame after which an idle side of a stream
	// may become dormant, that is, do without further ticks. It exceeds idleTicks, the interval
	// between the sender's liveness probes, so a receiver doesn't become dormant while those probes
	// arrive.
	dormantAfterTicks = idleTicks + 2
	// closeTicks is how many times an unacknowledged Close frame is resent, once per tick.
	closeTicks = 5
)

// InputKind is the kind of an [Input].
type InputKind uint8

// The kinds of inputs. Each comment names the fields of [Input] that the kind uses.
const (
	// Join starts the side of a stream that knows its peer. The other side starts when the first
	// frame arrives.
	Join InputKind = iota + 1
	// Arrive reports that Input.Frame has arrived from the peer.
	Arrive
	// Tick reports that TickInterval has passed.
	Tick
	// Lose reports that the peer or its node has stopped.
	Lose
	// Leave closes this side of the stream with Input.Err. The error is nil only for a consumer
	// that has seen the last batch.
	Leave
	// Produce gives a Sender its next batch in Input.Frame. The Sender sets the frame's Kind and
	// Seq.
	Produce
	// Consume tells a Receiver that the consumer has finished the oldest delivered batch.
	Consume
	// Supervise declares that the caller detects the peer's failure itself, by watching the peer
	// and running a [Pulse] for its node. This side may then become dormant while it is idle; see
	// [Effects.Dormant].
	Supervise
	// Silence reports that the peer's node has been unreachable for SilenceTicks.
	Silence
)

// Input is an event for the state machine of a [Sender] or [Receiver].
type Input struct {
	Kind  InputKind
	Frame Frame
	Err   error
}

// Effects lists the actions that the caller of Step must perform, in the order of the fields.
type Effects struct {
	// Send holds the frames to send to the peer. Resent is how many of them are retransmissions.
	Send   []Frame
	Resent int
	// Deliver holds the batches to pass to the consumer.
	Deliver []Frame
	// Ended is set in the one step in which the stream ends. Err then holds the cause.
	Ended bool
	Err   error
	// Stop is set when the state machine needs no more inputs. That happens once, together with
	// Ended or later.
	Stop bool
	// Dormant is set, only after a Tick, when this side of the stream becomes dormant: it needs no
	// more ticks until it receives another kind of input. Until a frame arrives, the caller must
	// detect a failure of the peer's node itself, with a [Pulse].
	Dormant bool
}

type phase uint8

const (
	waiting phase = iota // waiting for the first frame from a peer not yet known
	joining              // waiting for the first frame from a known peer
	open
	closing // waiting for the peer to acknowledge a Close frame
	stopped
)

// session holds the state that [Sender] and [Receiver] have in common, for opening, closing and
// failure detection.
type session struct {
	phase phase
	ticks int   // ticks since the last frame arrived, or since closing began
	err   error // error to repeat in each Close frame

	supervised bool
}

// step processes the input with the logic that a stream's Sender and Receiver share, such as
// closing and timeouts. It returns true if the calling Sender or Receiver must also process the
// input itself. mayBeDormant is true if the caller has nothing to retransmit or probe for, so that
// it could do without periodic ticks.
func (s *session) step(in *Input, mayBeDormant bool, out *Effects) bool {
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
	// Silence was expected until now, so restart the timeout.
	case in.Kind == Produce && s.supervised && mayBeDormant:
		s.ticks = 0
		return true
	case in.Kind != Tick:
		return true
	case s.phase == open && s.supervised && mayBeDormant:
		s.ticks++
		if s.ticks >= dormantAfterTicks {
			s.ticks, out.Dormant = 0, true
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
