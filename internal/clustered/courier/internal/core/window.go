package core

import (
	"container/list"
	"iter"
	"time"

	"github.com/troupe-go/troupe/internal/local/outbox"
)

// entry is a message that is neither decided nor parked.
type entry struct {
	message    *outbox.Posted
	before     outbox.Offset // a reader that continues after this offset gets the message
	readAt     time.Time
	busyAtRead time.Duration // the lane's busy time when the message was read

	inWindow, inSender *list.Element
}

// window has the entries in the order of the journal.
type window struct {
	entries list.List
	bytes   int
	senders map[string]*list.List // the entries of each sender, by its id
}

func (w *window) add(e *entry) {
	id := e.message.From.ID
	if w.senders[id] == nil {
		w.senders[id] = list.New()
	}
	e.inWindow, e.inSender = w.entries.PushBack(e), w.senders[id].PushBack(e)
	w.bytes += e.message.Size()
}

func (w *window) remove(e *entry) {
	id := e.message.From.ID
	w.entries.Remove(e.inWindow)
	w.senders[id].Remove(e.inSender)
	if w.senders[id].Len() == 0 {
		delete(w.senders, id)
	}
	w.bytes -= e.message.Size()
}

// all yields the entries, oldest first.
func (w *window) all() iter.Seq[*entry] { return entriesOf(&w.entries) }

// oldest returns the first entry, or nil.
func (w *window) oldest() *entry {
	for e := range w.all() {
		return e
	}
	return nil
}

// has reports whether a message of a sender up to one of its events is in the window.
func (w *window) has(sender string, seq uint64) bool {
	entries := w.senders[sender]
	return entries != nil && entries.Front().Value.(*entry).message.Seq <= seq
}

func entriesOf(l *list.List) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		for at := l.Front(); at != nil && yield(at.Value.(*entry)); {
			at = at.Next()
		}
	}
}
