package core

import (
	"container/list"
	"iter"
	"time"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
)

// entry is a message that the courier holds in memory until it is delivered or parked.
type entry struct {
	message *outbox.Posted
	before  outbox.Offset // journal offset to resume from to re-read this message
	readAt  time.Time
	// busyAtRead is the total time that the receiver had spent on batches when this message was
	// read.
	busyAtRead time.Duration

	inWindow, inSender *list.Element
}

// window holds all in-memory messages of a courier, in journal order.
type window struct {
	entries list.List
	bytes   int
	senders map[string]*list.List // pending entries of each sending entity, by entity id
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

// has reports whether the window holds a message that the entity sender stored at or before event
// seq.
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
