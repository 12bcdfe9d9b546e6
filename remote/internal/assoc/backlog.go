package assoc

import (
	"container/list"

	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// backlog queues the system messages that don't fit into the send window yet. They have no sequence
// numbers, so an unwatch can cancel a queued watch; short-lived watches therefore don't pile up on
// a slow connection. The zero value is an empty queue.
type backlog struct {
	messages list.List // queued proto.SystemBody values, oldest first
	watches  map[proto.SystemBody]*list.Element
	bytes    int
	stops    int
}

func (b *backlog) len() int { return b.messages.Len() }

func (b *backlog) push(m proto.SystemFrame) {
	if m.Kind == wire.SystemUnwatch && b.cancelWatch(m) {
		return
	}
	body := m.Body()
	added := b.messages.PushBack(body)
	b.bytes += body.FrameSizeMax()
	switch m.Kind {
	case wire.SystemStop:
		b.stops++
	case wire.SystemWatch:
		if b.watches == nil {
			b.watches = map[proto.SystemBody]*list.Element{}
		}
		b.watches[body] = added
	}
}

// cancelWatch removes the queued watch that corresponds to unwatch, and reports whether there was
// one.
func (b *backlog) cancelWatch(unwatch proto.SystemFrame) bool {
	watch := unwatch
	watch.Kind = wire.SystemWatch
	waiting, found := b.watches[watch.Body()]
	if found {
		b.remove(waiting)
	}
	return found
}

func (b *backlog) first() proto.SystemBody { return b.messages.Front().Value.(proto.SystemBody) }

func (b *backlog) pop() proto.SystemBody { return b.remove(b.messages.Front()) }

func (b *backlog) remove(e *list.Element) proto.SystemBody {
	body := b.messages.Remove(e).(proto.SystemBody)
	b.bytes -= body.FrameSizeMax()
	switch body.Kind() {
	case wire.SystemStop:
		b.stops--
	case wire.SystemWatch:
		delete(b.watches, body)
	}
	if b.len() == 0 {
		*b = backlog{} // release the map, because Go maps never shrink
	}
	return body
}
