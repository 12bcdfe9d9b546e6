package assoc

import (
	"container/list"

	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// backlog is the queue of system messages that wait for the window. They have no numbers yet, so an unwatch can cancel its watch, and
// watches that begin and end faster than the link carries them take no room. The zero value is empty.
type backlog struct {
	messages list.List // of proto.SystemBody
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

// cancelWatch removes the watch that an unwatch ends, and reports whether that watch was waiting.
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
		*b = backlog{} // a map never shrinks
	}
	return body
}
