package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/testkit"
)

// inBothForms runs a test with one system, and with a reader and a publisher on two nodes.
func inBothForms(t *testing.T, test func(t *testing.T, reader, publisher *actor.System)) {
	t.Run("local", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			sys := testkit.New(t)
			test(t, sys, sys)
		})
	})
	t.Run("cluster", func(t *testing.T) {
		inCluster(t, func(t *testing.T, nodes []*cluster.Cluster) { test(t, nodes[2].System(), nodes[0].System()) })
	})
}

func streamNews(t *testing.T, ctx context.Context, sys *actor.System, buffer int) *pubsub.Stream[string] {
	s, err := news.Stream(ctx, sys, pubsub.StreamConfig{Buffer: buffer})
	require.NoError(t, err)
	return s
}

func readAll(s *pubsub.Stream[string]) (messages []string, end error) {
	for msg, err := range s.All() {
		end = err
		if err == nil {
			messages = append(messages, msg)
		}
	}
	return messages, end
}

func requireNoSubscriber(t *testing.T, sys *actor.System) {
	settled()
	require.Zero(t, testkit.Must(news.Count(t.Context(), sys)))
}

// Each stream begins while the end of the previous stream is still on its way to the other nodes.
func TestAStreamGetsWhatIsPublishedAsSoonAsItIsOpen(t *testing.T) {
	inBothForms(t, func(t *testing.T, reader, publisher *actor.System) {
		for i := range 20 {
			s := streamNews(t, t.Context(), reader, 0)
			for n := range 5 {
				require.NoError(t, news.Publish(publisher, fmt.Sprint(i, n)))
				soon, cancel := context.WithTimeout(t.Context(), time.Second)
				require.Equal(t, fmt.Sprint(i, n), testkit.Must(s.Next(soon)))
				cancel()
				time.Sleep(time.Duration(i) * time.Millisecond)
			}
			require.NoError(t, news.Publish(publisher, "last"))
			for range s.All() {
				break
			}
		}
		requireNoSubscriber(t, publisher)
	})
}

func TestASlowReaderGetsItsBufferAndThenErrGap(t *testing.T) {
	inBothForms(t, func(t *testing.T, reader, publisher *actor.System) {
		slow, other := streamNews(t, t.Context(), reader, 2), streamNews(t, t.Context(), reader, 0)
		for _, msg := range []string{"a", "b", "c", "d"} {
			require.NoError(t, news.Publish(publisher, msg))
			require.Equal(t, msg, testkit.Must(other.Next(t.Context())))
		}
		other.Close()
		requireNoSubscriber(t, publisher)
		got, err := readAll(slow)
		require.Equal(t, []string{"a", "b"}, got)
		require.ErrorIs(t, err, pubsub.ErrGap)
		require.EqualValues(t, 1, reader.Dropped(actor.DropMailboxFull))
	})
}

func TestAStreamEndsWithItsCause(t *testing.T) {
	inBothForms(t, func(t *testing.T, reader, publisher *actor.System) {
		gone := errors.New("the client has gone")
		ctx, cancel := context.WithCancelCause(t.Context())
		read := streamNews(t, ctx, reader, 0)
		streamNews(t, ctx, reader, 0) // this stream is never read
		time.AfterFunc(time.Minute, func() { cancel(gone) })
		brief, stop := context.WithTimeout(ctx, 40*time.Second) // longer than a pin
		defer stop()
		_, err := read.Next(brief)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NoError(t, news.Publish(publisher, "still open"))
		got, err := readAll(read)
		require.Equal(t, []string{"still open"}, got)
		require.ErrorIs(t, err, gone)
		requireNoSubscriber(t, publisher)
		_, err = news.Stream(ctx, reader, pubsub.StreamConfig{})
		require.ErrorIs(t, err, gone)
		_, err = news.Stream(t.Context(), reader, pubsub.StreamConfig{Buffer: -1})
		require.ErrorContains(t, err, "Buffer is -1")

		closed := streamNews(t, context.Background(), reader, 0)
		time.AfterFunc(time.Second, closed.Close)
		_, err = readAll(closed)
		require.NoError(t, err)
		_, err = closed.Next(t.Context())
		require.ErrorIs(t, err, pubsub.ErrClosed)

		last := streamNews(t, context.Background(), reader, 0)
		time.AfterFunc(time.Second, func() { _ = reader.Stop(context.Background()) })
		_, err = readAll(last)
		require.ErrorIs(t, err, actor.ErrStopped)
		<-reader.Stopped().Done()
		_, err = news.Stream(t.Context(), reader, pubsub.StreamConfig{})
		require.ErrorIs(t, err, actor.ErrStopped)
	})
}

func TestStreamsAmongMembersThatAreMissingOrCutOff(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Seeds = []string{"a:1"}
		b := w.Open("b:1")
		require.NoError(t, receptionist.Start(b))
		_, err := news.Stream(t.Context(), b.System(), pubsub.StreamConfig{})
		require.ErrorIs(t, err, actor.ErrTimeout, "the node hasn't joined")
		require.ErrorContains(t, err, "haven't arrived yet")

		a := w.Open("a:1")
		require.NoError(t, receptionist.Start(a))
		w.Open("lighthouse:1")
		w.AwaitUp(time.Minute)
		s := streamNews(t, t.Context(), b.System(), 0)
		require.NoError(t, news.Publish(a.System(), "before"))
		settled()

		w.Cut(b)
		w.Until("b is unreachable", time.Minute, func() bool { return len(a.State().Unreachable()) > 0 && len(b.State().Unreachable()) > 0 })
		settled()
		require.NoError(t, news.Publish(a.System(), "delayed"))
		require.Zero(t, testkit.Must(directory.Of(a.System())).Unheard(), "the topic has a subscriber")
		w.Heal(b)
		requireOpenAfter(t, s, "before", "delayed")
	})
}

func TestAPublicationWithoutSubscribersIsCountedButNotAsLost(t *testing.T) {
	inBothForms(t, func(t *testing.T, _, sys *actor.System) {
		events := testkit.NewEventProbe[actor.DeadLetter](t, sys)
		require.NoError(t, news.Publish(sys, "anybody?"))
		letter := testkit.ExpectAs[actor.DeadLetter](events)
		require.NoError(t, pubsub.Topic[actor.DeadLetter]("letters").Publish(sys, letter))
		events.ExpectNoMessage(time.Second)
		require.Equal(t, "anybody?", letter.Message)
		require.Zero(t, sys.Dropped(actor.DropNoRecipient))
		require.EqualValues(t, 2, testkit.Must(directory.Of(sys)).Unheard())
	})
}
