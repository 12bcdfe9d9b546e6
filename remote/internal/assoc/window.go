package assoc

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// outWindow is the sending half of the acknowledged stream of system messages to one
// incarnation. It numbers them from 1, keeps them until they are acknowledged, and says what
// to send again, and when.
type outWindow struct {
	next    uint64 // number of the next message; 0 counts as 1
	kept    []kept
	bytes   int       // of kept
	resent  int       // times that messages were sent again without progress
	dueAt   time.Time // of the next resending
	movedAt time.Time // the last time that an acknowledgement removed something, or the first message was kept
}

type kept struct {
	seq   uint64
	frame []byte
}

// WindowLimits limit the unacknowledged system messages to one incarnation.
type WindowLimits struct {
	Count      int // messages
	Bytes      int
	Resend     actor.Backoff // before messages are sent again
	ResendSize int           // bytes that are sent again at a time
}

// push numbers a message and keeps it. It returns false if the window is full; the other
// incarnation is then declared gone.
func (w *outWindow) push(now time.Time, lim WindowLimits, encode func(seq uint64) []byte) ([]byte, bool) {
	w.next = max(w.next, 1)
	frame := encode(w.next)
	if len(w.kept) >= lim.Count || w.bytes+len(frame) > lim.Bytes {
		return nil, false
	}
	if len(w.kept) == 0 {
		w.resent, w.dueAt, w.movedAt = 0, now.Add(lim.Resend.Min), now
	}
	w.kept = append(w.kept, kept{seq: w.next, frame: frame})
	w.bytes += len(frame)
	w.next++
	return frame, true
}

// ack removes everything up to seq. Numbers that were never sent are ignored.
func (w *outWindow) ack(now time.Time, lim WindowLimits, seq uint64) {
	if seq >= w.next {
		return
	}
	n := 0
	for n < len(w.kept) && w.kept[n].seq <= seq {
		w.bytes -= len(w.kept[n].frame)
		n++
	}
	if n == 0 {
		return
	}
	clear(w.kept[:n])
	w.kept = w.kept[n:]
	if len(w.kept) == 0 {
		w.kept = nil
	}
	w.resent, w.dueAt, w.movedAt = 0, now.Add(lim.Resend.Min), now
}

// due returns what to send again. The wait before the next time is longer.
func (w *outWindow) due(now time.Time, lim WindowLimits) [][]byte {
	if len(w.kept) == 0 || now.Before(w.dueAt) {
		return nil
	}
	w.resent++
	w.dueAt = now.Add(lim.Resend.Delay(w.resent, nil))
	return w.first(lim.ResendSize)
}

// nack handles an acknowledgement up to seq that asks for the messages after it, and
// returns those.
func (w *outWindow) nack(now time.Time, lim WindowLimits, seq uint64) [][]byte {
	w.ack(now, lim, seq)
	if len(w.kept) == 0 {
		return nil
	}
	w.dueAt = now.Add(lim.Resend.Delay(w.resent, nil))
	return w.first(lim.ResendSize)
}

// reopened returns all unacknowledged messages: a new connection begins with them.
func (w *outWindow) reopened(now time.Time, lim WindowLimits) [][]byte {
	w.resent, w.dueAt = 0, now.Add(lim.Resend.Min)
	return w.first(lim.Bytes)
}

// first returns the oldest messages, at least one and up to size bytes.
func (w *outWindow) first(size int) [][]byte {
	var all [][]byte
	for _, k := range w.kept {
		size -= len(k.frame)
		if size < 0 && len(all) > 0 {
			break
		}
		all = append(all, k.frame)
	}
	return all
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
