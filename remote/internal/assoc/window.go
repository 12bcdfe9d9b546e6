package assoc

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// outWindow is the sliding send window for the system messages to one incarnation. It numbers the
// messages from 1, keeps them until they are acknowledged, and decides when to resend them.
// Messages that don't fit into the window wait in the backlog. The slices of frames that its
// methods return are valid until the next call.
type outWindow struct {
	acked uint64 // sequence number of the last acknowledged message
	// kept holds the encoded system messages in the send window, which the peer has yet to
	// acknowledge. The first has the sequence number outWindow.acked+1.
	kept    frames
	backlog backlog // messages that wait for free capacity in the window
	resent  int     // number of resends since the peer last acknowledged a message
	// nacked is set once the unacknowledged messages have been resent because the peer reported one
	// as missing. Repeated reports of that gap are then ignored.
	nacked  bool
	dueAt   time.Time // when unacknowledged messages are next resent
	movedAt time.Time // when the window last advanced, or stopped being empty

	// delayedStop is the sequence number of the latest request to stop a remote actor that had to
	// wait because the send window was full. A shutdown waits for its acknowledgement.
	delayedStop uint64
}

// frames is a queue of encoded messages.
type frames struct {
	all   [][]byte
	bytes int
}

func (q *frames) len() int { return len(q.all) }

func (q *frames) push(frame []byte) {
	q.all = append(q.all, frame)
	q.bytes += len(frame)
}

func (q *frames) pop() {
	frame := q.all[0]
	q.all[0] = nil
	q.all = q.all[1:]
	q.bytes -= len(frame)
	if len(q.all) == 0 {
		q.all = nil
	}
}

// WindowLimits limit the unacknowledged system messages to one incarnation.
type WindowLimits struct {
	Count      int           // maximum number of system messages in flight
	Bytes      int           // maximum bytes in flight; a larger message is sent alone
	Resend     actor.Backoff // backoff between resends of unacknowledged messages
	ResendSize int           // maximum bytes resent at once when an acknowledgement is overdue

	// Backlog is the limit in bytes for system messages that wait for the send window or for a
	// handshake. Beyond it, the incarnation is declared gone.
	Backlog int
	// SilentBacklog is the maximum size in bytes of the queued system messages once the peer has
	// acknowledged nothing for the duration SilentAfter. Beyond it, the incarnation is declared
	// gone.
	SilentBacklog int
	// SilentAfter is the time without an acknowledgement after which the lower queue limit
	// SilentBacklog applies.
	SilentAfter time.Duration
}

// overflows reports whether the given number of queued bytes exceeds the limits. silence is the
// time since the peer's last acknowledgement.
func (lim WindowLimits) overflows(bytes int, silence time.Duration) bool {
	return bytes > lim.Backlog || bytes > lim.SilentBacklog && silence >= lim.SilentAfter
}

func (w *outWindow) unacknowledged() int { return w.kept.len() + w.backlog.len() }

// push adds m to the send window, and returns the frame to write. If the window is full, it queues
// m in the backlog, and returns nil.
func (w *outWindow) push(now time.Time, lim WindowLimits, m proto.SystemFrame) []byte {
	if w.kept.len() == 0 {
		w.moved(now, lim)
	}
	if w.backlog.len() == 0 {
		if body := m.Body(); w.fits(lim, body) {
			return w.enter(body)
		}
	}
	w.backlog.push(m)
	return nil
}

// enter assigns the next sequence number to body, adds it to the send window, and returns its
// frame.
func (w *outWindow) enter(body proto.SystemBody) []byte {
	frame := body.AppendFrame(make([]byte, 0, body.FrameSizeMax()), w.lastSeq()+1)
	w.kept.push(frame)
	return frame
}

func (w *outWindow) lastSeq() uint64 { return w.acked + uint64(w.kept.len()) }

// estimatedSize estimates the encoded size of m in bytes, assuming typical lengths for its varint
// fields.
func estimatedSize(m proto.SystemFrame) int { return 36 + len(m.ToPath) + len(m.FromPath) }

func (w *outWindow) fits(lim WindowLimits, body proto.SystemBody) bool {
	return w.kept.len() == 0 || w.kept.len() < lim.Count && w.kept.bytes+body.FrameSizeMax() <= lim.Bytes
}

func (w *outWindow) moved(now time.Time, lim WindowLimits) {
	w.resent, w.nacked = 0, false
	w.dueAt, w.movedAt = now.Add(lim.Resend.Min), now
}

// ack removes the messages up to the sequence number seq from the window, refills the window from
// the backlog, and returns the added frames. It ignores a seq that was never sent.
func (w *outWindow) ack(now time.Time, lim WindowLimits, seq uint64) (entered [][]byte) {
	if seq <= w.acked || seq > w.lastSeq() {
		return nil
	}
	for ; w.acked < seq; w.acked++ {
		w.kept.pop()
	}
	w.moved(now, lim)
	before := w.kept.len()
	for w.backlog.len() > 0 && w.fits(lim, w.backlog.first()) {
		body := w.backlog.pop()
		w.enter(body)
		if body.Kind() == wire.SystemStop {
			w.delayedStop = w.lastSeq()
		}
	}
	return w.kept.all[before:]
}

// due returns the oldest unacknowledged frames if it is time to resend them, and increases the
// delay before the next resend.
func (w *outWindow) due(now time.Time, lim WindowLimits) [][]byte {
	if w.kept.len() == 0 || now.Before(w.dueAt) {
		return nil
	}
	w.resent++
	w.dueAt = now.Add(lim.Resend.Delay(w.resent, nil))
	return w.first(lim.ResendSize)
}

// nack handles the peer's report that the message after the sequence number seq is missing, and
// returns the whole window for resending. The peer repeats the report for each later message, so
// nack returns nil for repeated reports.
func (w *outWindow) nack(now time.Time, lim WindowLimits, seq uint64) [][]byte {
	w.ack(now, lim, seq)
	if w.nacked {
		return nil
	}
	w.nacked = true
	w.dueAt = now.Add(lim.Resend.Delay(w.resent, nil))
	return w.kept.all
}

// reopened resets the resend backoff for a new connection, and returns all frames in the window,
// which must be sent on it first.
func (w *outWindow) reopened(now time.Time, lim WindowLimits) [][]byte {
	w.resent, w.nacked = 0, false
	w.dueAt = now.Add(lim.Resend.Min)
	return w.kept.all
}

// first returns as many of the oldest unacknowledged frames as fit into size bytes, but at least
// one.
func (w *outWindow) first(size int) [][]byte {
	for n, frame := range w.kept.all {
		size -= len(frame)
		if size < 0 && n > 0 {
			return w.kept.all[:n]
		}
	}
	return w.kept.all
}

// inWindow tracks the sequence numbers of incoming system messages, so that each message is
// accepted once and in order. got is the last accepted number.
type inWindow struct{ got uint64 }

// verdict classifies an incoming system message by its sequence number.
type verdict uint8

const (
	verdictDeliver   verdict = iota // the message is the next in sequence, so deliver it
	verdictDuplicate                // the message has arrived before, so only acknowledge it
	verdictGap                      // an earlier message is missing, so request a resend
)

func (w *inWindow) take(seq uint64) verdict {
	switch {
	case seq <= w.got:
		return verdictDuplicate
	case seq > w.got+1:
		return verdictGap
	}
	w.got = seq
	return verdictDeliver
}
