package stream

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/local/flow"
)

// Option changes a stream: [Window] or [ExpireAfter]. An invalid option is an error of the stream.
type Option interface{ applyStream(*streamOptions) error }

// Window is the consumer's option that says how far the producer may be ahead. The producer waits when
// either limit is reached. Larger values keep a connection with a long round trip busy, and take more
// memory on both ends.
type Window struct {
	// Elements is a number of elements, at most 1,048,576. Default 16,384.
	Elements int
	// Bytes is their encoded size, at most 16 MiB. Within a process the size is an estimate, or
	// comes from [github.com/troupe-go/troupe/actor.Sizer]. One element may exceed the limit. Default 1 MiB, but less
	// on a node with a memory limit and many open streams.
	Bytes int
}

// ExpireAfter is the option that says how long a [Source] or a [Sink] waits for its use. Default 30 s.
type ExpireAfter time.Duration

const (
	windowElements = 1 << 14
	windowBytes    = 1 << 20
	minWindowBytes = 4 << 10 // of a default window on a node with many streams
	expiryDefault  = 30 * time.Second
)

type streamOptions struct {
	consumes, expires bool // which options apply
	window            flow.Window
	fixedBytes        bool // the caller has chosen the bytes of the window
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

// windowWithin returns the window of a stream that is one of so many open streams, on a node whose queues may hold limit
// bytes; 0 means no limit. The windows of 10,000 streams add up to less than a third of the limit, or to their minimum.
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
