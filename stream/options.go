package stream

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/streams/flow"
)

// Option configures a stream. It is a [Window] or an [ExpireAfter]. An invalid option makes the
// stream fail with an error.
type Option interface{ applyStream(*streamOptions) error }

// Window is an option for the consumer that limits how far the producer may run ahead. The producer
// waits when either limit is reached. Larger values improve throughput on connections with a long
// round trip, but use more memory on both sides.
type Window struct {
	// Elements is the maximum number of elements that are sent but not yet consumed, at most
	// 1,048,576. Default 16,384.
	Elements int
	// Bytes is the maximum encoded size of the elements that are sent but not yet consumed, at most
	// 16 MiB. Within a process the size is estimated, or reported by
	// [github.com/troupe-go/troupe/actor.Sizer]. One element may exceed the limit. Default 1 MiB,
	// but less on a node with a memory limit and many open streams.
	Bytes int
}

// ExpireAfter is an option that sets how long a [Source] or a [Sink] may stay unused before it
// expires. Default 30 s.
type ExpireAfter time.Duration

const (
	windowElements = 1 << 14
	windowBytes    = 1 << 20
	minWindowBytes = 4 << 10 // floor of the default window when many streams share memory
	expiryDefault  = 30 * time.Second
)

type streamOptions struct {
	// consumes is set if the calling function accepts the option [Window], and expires is set if it
	// accepts [ExpireAfter].
	consumes, expires bool
	window            flow.Window
	fixedBytes        bool // whether the caller set Window.Bytes explicitly
	expiry            time.Duration
}

func (o streamOptions) with(opts []Option) (streamOptions, error) {
	o.window, o.expiry = flow.Window{Elements: windowElements, Bytes: windowBytes}, expiryDefault
	for _, opt := range opts {
		if opt == nil {
			return o, errors.New("an option is nil")
		}
		if err := opt.applyStream(&o); err != nil {
			return o, err
		}
	}
	return o, nil
}

// windowWithin returns the window for a new stream. Unless the caller has set Window.Bytes, the
// window shrinks as open, the number of open streams, grows. limit is the node's memory budget for
// queues in bytes, or 0 if there is none. The windows of 10,000 streams add up to less than a third
// of limit, except that no window is smaller than minWindowBytes.
func (o streamOptions) windowWithin(limit, open int64) flow.Window {
	if limit > 0 && !o.fixedBytes {
		o.window.Bytes = min(o.window.Bytes, uint64(max(limit/32/max(open, 1), minWindowBytes)))
	}
	return o.window
}

func (w Window) applyStream(o *streamOptions) error {
	switch {
	case !o.consumes:
		return errors.New("the consumer chooses the Window; pass the option to Ask, Source.All or NewSink")
	case w.Elements < 0 || w.Elements > flow.ElementsMax:
		return fmt.Errorf("Window.Elements is %d; choose 1 to %d, or 0 for the default", w.Elements, flow.ElementsMax)
	case w.Bytes < 0 || w.Bytes > flow.BytesMax:
		return fmt.Errorf("Window.Bytes is %d; choose 1 to %d, or 0 for the default", w.Bytes, flow.BytesMax)
	}
	o.fixedBytes = w.Bytes > 0
	o.window = flow.Window{Elements: uint64(cmp.Or(w.Elements, windowElements)), Bytes: uint64(cmp.Or(w.Bytes, windowBytes))}
	return nil
}

func (d ExpireAfter) applyStream(o *streamOptions) error {
	switch {
	case !o.expires:
		return errors.New("ExpireAfter is an option of NewSource and NewSink; limit a running stream with its context")
	case d < 0:
		return fmt.Errorf("ExpireAfter is %v; choose a positive duration, or 0 for the default", time.Duration(d))
	}
	o.expiry = cmp.Or(time.Duration(d), expiryDefault)
	return nil
}
