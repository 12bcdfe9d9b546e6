package queue

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

func TestAWriteIsInlineDeferredOrLeftToTheWriterDependingOnTraffic(t *testing.T) {
	const no, yes = false, true
	for _, c := range []struct {
		title                    string
		message, single, reading bool
		want                     action
	}{
		{"a message that answers none", yes, no, no, wake},
		{"the answer to a single message", yes, yes, no, inline},
		{"the same while the next is read", yes, yes, yes, inline},
		{"while messages are read", yes, no, yes, defers},
		{"a frame of the protocol", no, no, yes, wake},
	} {
		require.Equal(t, c.want, onFirst(c.message, c.single, c.reading), c.title)
	}
	require.Equal(t, leave, onNext(maxDefer, no), "the writer knows already")
	require.Equal(t, leave, onNext(maxDefer-1, yes), "the reader writes it")
	require.Equal(t, wake, onNext(maxDefer, yes), "too much to go on waiting for the reader")

	require.True(t, yields(yes, 1), "messages go both ways")
	require.False(t, yields(no, idleEvery-1))
	require.True(t, yields(no, idleEvery))
}

func TestAPauseIsDueAFixedNumberOfMessagesAfterTheLast(t *testing.T) {
	reader := (&Flow{}).Reader()
	require.True(t, reader.PauseDue(pauseEvery))
	reader.Pause(pauseEvery-2, func() {})
	require.False(t, reader.PauseDue(pauseEvery), "a small piece isn't divided")
	require.True(t, reader.PauseDue(2*pauseEvery-2))
}

func TestAReaderYieldsOnceMoreIfOnlySomeReceiversHaveAnswered(t *testing.T) {
	const read = 8
	for answers, want := range map[int]int{0: 1, 1: 2, read - 1: 2, read: 1} {
		flow := &Flow{}
		l, reader := NewLane(proto.LaneOrdinary, 1<<20, flow, nil), flow.Reader()
		l.Open(streamOn(&countingConn{}), proto.Identity{}, proto.BareForm)
		put := func() { l.Put([]byte{0, 0, 0, 1, byte(proto.KindMessage)}, l.Form(), 0) }
		put() // messages go both ways
		reader.Begin()
		yielded := 0
		reader.Pause(read, func() {
			yielded++
			for range answers {
				put()
			}
		})
		reader.End()
		require.Equal(t, want, yielded, "%d answers", answers)
	}
}

// countingConn counts the calls of Flush and FlushInline.
type countingConn struct{ flushed, inline int }

func (c *countingConn) Flush()       { c.flushed++ }
func (c *countingConn) FlushInline() { c.inline++ }

func TestTheAnswerToASingleMessageIsWrittenBySender(t *testing.T) {
	conn, flow := &countingConn{}, &Flow{}
	l, reader := NewLane(proto.LaneOrdinary, 1<<20, flow, nil), flow.Reader()
	s := streamOn(conn)
	l.Open(s, proto.Identity{}, proto.BareForm)
	l.Take(s)
	conn.flushed = 0
	put := func() InlineConn {
		return l.Put([]byte{0, 0, 0, 1, byte(proto.KindMessage)}, l.Form(), 0).Inline
	}
	require.Nil(t, put(), "nothing has come")
	require.Equal(t, 1, conn.flushed)
	reader.Arrived(1)
	require.Nil(t, put(), "the writer was woken for the one before")
	l.Take(s)
	require.NotNil(t, put())
	l.Take(s)
	require.Nil(t, put(), "only the first answer")
	require.Equal(t, 2, conn.flushed)
	l.Take(s)
	reader.Arrived(1)
	reader.Arrived(2)
	require.Nil(t, put(), "there were more")
}

func TestAControlMessageIsWrittenBySender(t *testing.T) {
	conn := &countingConn{}
	l := NewLane(proto.LaneControl, 1<<20, nil, nil)
	s := streamOn(conn)
	l.Open(s, proto.Identity{}, proto.BareForm)
	l.Take(s)
	conn.flushed = 0
	require.NotNil(t, l.Put([]byte{0, 0, 0, 1, byte(proto.KindMessage)}, l.Form(), 0).Inline)
	require.Nil(t, l.Put([]byte{0, 0, 0, 1, byte(proto.KindMessage)}, l.Form(), 0).Inline, "the first sender takes both")
	require.Zero(t, conn.flushed)
}

func TestMessagesSentWhileReadingAreWrittenTogether(t *testing.T) {
	conn, flow := &countingConn{}, &Flow{}
	l := NewLane(proto.LaneOrdinary, 1<<20, flow, nil)
	o := streamOn(conn)
	l.Open(o, proto.Identity{}, proto.BareForm)
	l.Take(o)
	send := func(size int) {
		b := proto.AppendMessage(nil, testSelf, proto.BareForm, actor.Location{Path: "/user/a"}, actor.Location{}, 0, "m")
		require.True(t, l.Put(proto.EndFrame(append(b, make([]byte, size)...), 0), proto.BareForm, 0).Status == Queued)
	}
	flushes := func(want int, why string) {
		t.Helper()
		require.Equal(t, want, conn.flushed, why)
		conn.flushed = 0
	}
	writes := func(want int, why string) {
		t.Helper()
		require.Equal(t, want, conn.inline, why)
		conn.inline = 0
		flushes(0, why)
	}
	flushes(1, "of the opening")
	send(1)
	flushes(1, "nobody reads")
	l.Take(o)

	flow.reading.Add(1)
	send(1)
	send(1)
	flushes(0, "more may come")
	l.writeDeferred()
	writes(1, "it has")
	l.writeDeferred()
	writes(0, "nothing waits")
	send(1)
	flushes(0, "the writer has been woken already")
	require.Len(t, l.Take(o), 1)

	send(1)
	send(maxDefer)
	flushes(1, "that is enough")
	send(1)
	flushes(0, "and known")
	l.Take(o)
	require.True(t, l.Write(proto.AppendBare(nil, proto.KindGoodbye)))
	flushes(1, "frames of the protocol itself don't wait")
	l.Take(o)

	send(1)
	l.Close()
	l.writeDeferred()
	writes(0, "there is no stream")
	l.Open(o, proto.Identity{}, proto.BareForm)
	flushes(1, "it goes out on the next one")
}

func TestNothingIsForgottenWhenReadingEndsMeanwhile(t *testing.T) {
	flow := &Flow{}
	l := NewLane(proto.LaneOrdinary, 1<<20, flow, nil)
	wake := make(chan struct{}, 1)
	o := streamOn(wakingConn{wake})
	l.Open(o, proto.Identity{}, proto.BareForm)
	l.Take(o)
	const n = 20_000
	reader := flow.Reader()
	var both sync.WaitGroup
	both.Go(func() {
		for range n {
			reader.Begin()
			reader.End()
		}
	})
	both.Go(func() {
		b := proto.EndFrame(proto.AppendMessage(nil, testSelf, proto.BareForm, actor.Location{Path: "/user/a"}, actor.Location{}, 0, "m"), 0)
		for range n {
			l.Put(b, proto.BareForm, 0)
			<-wake // blocks forever if the wake-up was lost
			for len(l.Take(o)) > 0 {
			}
		}
	})
	both.Wait()
}

// wakingConn sends on a channel when there is something to write.
type wakingConn struct {
	wake chan struct{}
}

func (c wakingConn) Flush() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}
