package assoc

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// outWindow is the sending half of the acknowledged stream of system messages to one
// incarnation. It numbers them from 1, keeps them until they are acknowledged, and says what
// to send again, and when. Messages without room in the window wait in the backlog. The lists of frames
// that the methods return are valid until the next call.
type outWindow struct {
	acked   uint64    // the number of the last acknowledged message
	kept    frames    // the window, from acked+1 on
	backlog backlog   // the messages after the window; empty if the window is empty
	resent  int       // times that messages were sent again without progress
	nacked  bool      // a gap after acked has been answered
	dueAt   time.Time // of the next resending
	movedAt time.Time // the last time that an acknowledgement removed something, or the first message was kept

	delayedStop uint64 // the number of the last stop that has entered the window from the backlog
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
	Count      int           // messages in the window
	Bytes      int           // in the window; a larger message has the window to itself
	Resend     actor.Backoff // before messages are sent again
	ResendSize int           // bytes that are sent again when an acknowledgement is late

	Backlog       int           // bytes that may wait for the window, or for the first answer of the address
	SilentBacklog int           // the same for a silent incarnation
	SilentAfter   time.Duration // without an acknowledgement
}

// overflows reports whether a backlog is too large for an incarnation that has acknowledged nothing for some time.
func (lim WindowLimits) overflows(bytes int, silence time.Duration) bool {
	return bytes > lim.Backlog || bytes > lim.SilentBacklog && silence >= lim.SilentAfter
}

func (w *outWindow) unacknowledged() int { return w.kept.len() + w.backlog.len() }

// push keeps a message. It returns the frame to write, or nil if the message has gone to the backlog.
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

// enter numbers a message, adds the message to the window, and returns its frame.
func (w *outWindow) enter(body proto.SystemBody) []byte {
	frame := body.AppendFrame(make([]byte, 0, body.FrameSizeMax()), w.lastSeq()+1)
	w.kept.push(frame)
	return frame
}

func (w *outWindow) lastSeq() uint64 { return w.acked + uint64(w.kept.len()) }

// estimatedSize returns the size of a message's frame, with enough room for typical numbers.
func estimatedSize(m proto.SystemFrame) int { return 36 + len(m.ToPath) + len(m.FromPath) }

func (w *outWindow) fits(lim WindowLimits, body proto.SystemBody) bool {
	return w.kept.len() == 0 || w.kept.len() < lim.Count && w.kept.bytes+body.FrameSizeMax() <= lim.Bytes
}

func (w *outWindow) moved(now time.Time, lim WindowLimits) {
	w.resent, w.nacked = 0, false
	w.dueAt, w.movedAt = now.Add(lim.Resend.Min), now
}

// ack removes everything up to seq, and returns the frames that enter the window from the backlog. Numbers that were
// never sent are ignored.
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

// due returns what to send again. The wait before the next time is longer.
func (w *outWindow) due(now time.Time, lim WindowLimits) [][]byte {
	if w.kept.len() == 0 || now.Before(w.dueAt) {
		return nil
	}
	w.resent++
	w.dueAt = now.Add(lim.Resend.Delay(w.resent, nil))
	return w.first(lim.ResendSize)
}

// nack handles an acknowledgement up to seq that asks for the messages after it, and returns the whole window. The
// receiver reports a gap again for each later message, so only the first report is answered.
func (w *outWindow) nack(now time.Time, lim WindowLimits, seq uint64) [][]byte {
	w.ack(now, lim, seq)
	if w.nacked {
		return nil
	}
	w.nacked = true
	w.dueAt = now.Add(lim.Resend.Delay(w.resent, nil))
	return w.kept.all
}

// reopened returns the whole window, with which a new connection begins.
func (w *outWindow) reopened(now time.Time, lim WindowLimits) [][]byte {
	w.resent, w.nacked = 0, false
	w.dueAt = now.Add(lim.Resend.Min)
	return w.kept.all
}

// first returns the oldest messages, at least one and up to size bytes.
func (w *outWindow) first(size int) [][]byte {
	for n, frame := range w.kept.all {
		size -= len(frame)
		if size < 0 && n > 0 {
			return w.kept.all[:n]
		}
	}
	return w.kept.all
}

// inWindow is the receiving half. It takes each number once and in order.
type inWindow struct{ got uint64 }

// verdict says what to do with a message, by its number.
type verdict uint8

const (
	verdictDeliver   verdict = iota // the next one
	verdictDuplicate                // seen before: acknowledge it again
	verdictGap                      // a message before it is missing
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
