package pubsub

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// Errors of a [Stream]. Test for them with errors.Is.
var (
	// ErrGap means that the stream has ended because it would otherwise skip messages: its buffer
	// was full, or a publication may have been lost on the way from another node. Open a new stream,
	// and then reload any state that you derive from the messages.
	ErrGap = codec.NewError("troupe.pubsub.Gap", "publications were missed")
	// ErrClosed means that [Stream.Close] was called.
	ErrClosed = errors.New("the stream is closed")
)

// StreamConfig configures a [Stream]. The zero value is suitable for production.
type StreamConfig struct {
	// Buffer is how many messages may wait for the reader; one more ends the stream with [ErrGap].
	// Default 1024. A higher value tolerates longer bursts, and lets a slow reader hold more memory.
	Buffer int
}

// Stream is a subscription for code outside actors, such as an HTTP handler. Make it with
// [Topic.Stream]. It is safe for concurrent use; each message goes to one reader.
type Stream[M any] struct {
	sys   *actor.System
	dir   streamDirectory
	key   directory.Key
	ref   actor.PID
	ctx   context.Context // context whose cancellation ends the stream
	limit int
	// ready opens when the other nodes know of the subscription, or when the wait for them is
	// abandoned.
	ready actor.Latch

	mu sync.Mutex
	// opened is set just before [Topic.Stream] returns. Until then, the stream ignores publications
	// and losses alike, because other nodes may not be sending all publications yet.
	opened  bool
	queue   []M
	readers []*actor.Latch // one latch for each reader that is waiting for a message
	ended   error
	unwatch func() bool // cancels the callback that ends the stream when ctx is done
}

// streamDirectory holds the methods of directory.Directory that a Stream uses. It is an interface
// so that packages which use a [Topic] don't depend on the directory's generic container types.
type streamDirectory interface {
	OpenStream(topic directory.Key, ref actor.PID, s directory.Stream) error
	CloseStream(topic directory.Key, ref actor.PID, s directory.Stream)
	Announce(ctx context.Context, s directory.Stream, woken *actor.Latch) error
}

func openStreamDirectory(sys *actor.System) (streamDirectory, error) {
	dir, err := directory.Open(sys)
	if err != nil {
		return nil, err
	}
	return dir, nil
}

// Stream subscribes to the topic until ctx is done or the stream is closed. It returns once all
// reachable nodes that have joined the cluster know of the subscription, and fails if that takes
// more than 10 s. The caller can therefore open a stream and then read the current state, without
// missing an update in between. The stream yields every later publication, or ends with [ErrGap];
// the package documentation lists the exceptions.
func (t Topic[M]) Stream(ctx context.Context, s *actor.System, cfg StreamConfig) (*Stream[M], error) {
	stream := &Stream[M]{sys: s, key: t.key(s), ctx: ctx, limit: cmp.Or(cfg.Buffer, 1024)}
	if err := stream.open(); err != nil {
		return nil, fmt.Errorf("stream topic %.100q: %w", string(t), err)
	}
	return stream, nil
}

func (s *Stream[M]) open() (err error) {
	if s.limit < 0 {
		return fmt.Errorf("Buffer is %d; choose a positive number, or 0 for the default", s.limit)
	}
	if s.ctx.Err() != nil {
		return context.Cause(s.ctx)
	}
	if s.dir, err = openStreamDirectory(s.sys); err != nil {
		return err
	}
	s.ref = ref.New(s.sys, "/system/topic-stream", streamInput[M]{s})
	if err := s.dir.OpenStream(s.key, s.ref, streamInput[M]{s}); err != nil {
		return err
	}
	if err := s.dir.Announce(s.ctx, streamInput[M]{s}, &s.ready); err != nil {
		s.Close()
		return err
	}
	unwatch := ending.AfterFuncOn(s.ctx, s.sys.Executor(), func() { s.end(context.Cause(s.ctx), true) })
	s.mu.Lock()
	s.opened, s.unwatch, err = true, unwatch, s.ended
	s.mu.Unlock()
	if err != nil {
		unwatch()
	}
	return err
}

// All yields the messages in order, and finally the error of [Stream.Next] that ends the stream,
// unless that is [ErrClosed]. Leaving the loop closes the stream.
func (s *Stream[M]) All() iter.Seq2[M, error] {
	return func(yield func(M, error) bool) {
		defer s.Close()
		for {
			msg, err := s.Next(s.ctx)
			if errors.Is(err, ErrClosed) || !yield(msg, err) || err != nil {
				return
			}
		}
	}
}

// Next waits for the next message and returns it. If ctx is done first, Next returns its cause and
// the stream stays open, so a short timeout can be used to send keep-alives.
//
// Once the stream has ended, Next returns an error:
//
//   - After a gap or the stop of the node, it first returns the buffered messages, and then
//     [ErrGap], or [actor.ErrStopped] with the reason for the stop.
//   - After [Stream.Close] or the cancellation of the stream's context, it returns [ErrClosed] or
//     the context's cause at once.
func (s *Stream[M]) Next(ctx context.Context) (M, error) {
	for {
		if s.ctx.Err() != nil {
			s.end(context.Cause(s.ctx), true)
		}
		msg, woken, err := s.take()
		if woken == nil {
			return msg, err
		}
		err = s.sys.Wait(ctx, woken)
		s.mu.Lock()
		s.readers = slices.DeleteFunc(s.readers, func(l *actor.Latch) bool { return l == woken })
		s.mu.Unlock()
		if err != nil {
			return msg, err
		}
	}
}

// take returns the next buffered message or, if there is none, the error that has ended the stream.
// If the stream is empty and still open, it returns a latch that opens when the caller should try
// again.
func (s *Stream[M]) take() (msg M, woken *actor.Latch, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case len(s.queue) > 0:
		msg, s.queue[0] = s.queue[0], msg
		s.queue = s.queue[1:]
	case s.ended != nil:
		err = s.ended
	default:
		woken = &actor.Latch{}
		s.readers = append(s.readers, woken)
	}
	return msg, woken, err
}

// Close ends the subscription and discards the buffered messages. Closing again has no effect.
func (s *Stream[M]) Close() { s.end(ErrClosed, true) }

// end cancels the subscription and wakes the readers, who receive the cause from the first call. If
// discard is set, buffered messages are dropped.
func (s *Stream[M]) end(cause error, discard bool) {
	s.mu.Lock()
	s.ended = cmp.Or(s.ended, cause)
	readers, unwatch := s.readers, s.unwatch
	s.readers, s.unwatch = nil, nil
	if discard {
		s.queue = nil
	}
	s.mu.Unlock()
	if unwatch != nil {
		unwatch()
	}
	s.dir.CloseStream(s.key, s.ref, streamInput[M]{s})
	s.ready.Open()
	wake(readers)
}

func wake(readers []*actor.Latch) {
	for _, r := range readers {
		r.Open()
	}
}

// streamInput is the receiving side of a Stream. It implements the virtual ref that publishers send
// to, and directory.Stream.
type streamInput[M any] struct{ s *Stream[M] }

func (in streamInput[M]) Send(e ref.Envelope) (*actor.Latch, error) {
	return nil, in.s.accept(e.Plain(), e.From)
}

func (streamInput[M]) Traits() ref.Traits { return ref.Traits{} }

func (streamInput[M]) Explain(any) ref.Explanation { return ref.Explanation{} }

// accept queues a published message and wakes the stream's readers. If the buffer is full, it ends
// the stream with [ErrGap]. In that case, or if the message has the wrong type, the message becomes
// a dead letter and accept returns an error.
func (s *Stream[M]) accept(published any, from actor.PID) error {
	msg, ok := published.(M)
	if !ok && published != nil {
		s.sys.Drop(s.ref, published, from, actor.DropRefused)
		return actor.ErrDeadLetter
	}
	s.mu.Lock()
	var readers []*actor.Latch
	var overflow error
	switch {
	case s.ended != nil || !s.opened:
	case len(s.queue) < s.limit:
		s.queue, readers, s.readers = append(s.queue, msg), s.readers, nil
	default: // end the stream under the lock, so that no message follows the lost one
		overflow = fmt.Errorf("%w: the reader is more than %d messages behind; read faster, or raise StreamConfig.Buffer", ErrGap, s.limit)
		s.ended = overflow
	}
	s.mu.Unlock()
	wake(readers)
	if overflow != nil {
		s.end(overflow, false)
		s.sys.Drop(s.ref, published, from, actor.DropMailboxFull)
	}
	return overflow
}

func (in streamInput[M]) End(cause error) { in.s.end(cause, false) }

func (in streamInput[M]) Interrupt(why string) {
	in.s.mu.Lock()
	opened := in.s.opened
	in.s.mu.Unlock()
	if opened {
		in.s.end(fmt.Errorf("%w: %s", ErrGap, why), false)
	}
}
