package pubsub_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	services "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/testkit"
)

// newsroom is a cluster whose members are never downed automatically.
type newsroom struct {
	*clustertest.World
	t *testing.T
}

func inNewsroom(t *testing.T, test func(t *testing.T, w newsroom)) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.Downing = downing.Off{} }
		test(t, newsroom{w, t})
	})
}

func (w newsroom) open(addr string, change ...func(*clustertest.Config)) *cluster.Cluster {
	n := w.Open(addr, change...)
	require.NoError(w.t, receptionist.Start(n))
	return n
}

// three starts a cluster of three nodes. change applies to the reader and the publisher.
func (w newsroom) three(change ...func(*clustertest.Config)) (reader, publisher, other *cluster.Cluster) {
	reader, publisher, other = w.open("reader:1", change...), w.open("publisher:1", change...), w.open("other:1")
	w.AwaitUp(time.Minute)
	time.Sleep(time.Second) // all nodes have received the registrations
	return reader, publisher, other
}

func (w newsroom) awaitUnreachable(observers ...*cluster.Cluster) {
	for _, n := range observers {
		w.Until("a member is unreachable", time.Minute, func() bool { return len(n.State().Unreachable()) > 0 })
	}
	settled()
}

func streamOn[M any](t *testing.T, n *cluster.Cluster, topic pubsub.Topic[M]) *pubsub.Stream[M] {
	s, err := topic.Stream(t.Context(), n.System(), pubsub.StreamConfig{Buffer: 100_000})
	require.NoError(t, err)
	return s
}

func publishAll(t *testing.T, n *cluster.Cluster, messages ...string) {
	for _, msg := range messages {
		require.NoError(t, news.Publish(n.System(), msg))
	}
	settled()
}

// drain reads s until it ends, or has been idle for half a minute. In the latter case, end is nil.
func drain[M any](t *testing.T, s *pubsub.Stream[M]) (got []M, end error) {
	for {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		msg, err := s.Next(ctx)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			return got, nil
		} else if err != nil {
			return got, err
		}
		got = append(got, msg)
	}
}

func requireGapAfter[M any](t *testing.T, s *pubsub.Stream[M], want ...M) {
	t.Helper()
	got, end := drain(t, s)
	require.Equal(t, want, got)
	require.ErrorIs(t, end, pubsub.ErrGap)
}

func requireOpenAfter[M any](t *testing.T, s *pubsub.Stream[M], want ...M) {
	t.Helper()
	got, end := drain(t, s)
	require.Equal(t, want, got)
	require.NoError(t, end)
}

func TestALostPublicationEndsOnlyTheStreamsOfItsTopic(t *testing.T) {
	type cause struct {
		change func(*clustertest.Config)
		lose   func(w newsroom, reader, publisher *cluster.Cluster)
	}
	for title, c := range map[string]cause{
		"the partition outlasts the send queue": {lose: func(w newsroom, reader, publisher *cluster.Cluster) {
			w.Cut(reader)
			w.awaitUnreachable(publisher)
			publishAll(w.t, publisher, "lost")
			time.Sleep(30 * time.Second)
			w.Heal(reader)
		}},
		"the reader accepts less than the publisher": {
			change: func(c *clustertest.Config) {
				if c.Listen == "reader:1" {
					c.Remote.LargeMax = 512 << 10
				}
			},
			lose: func(w newsroom, _, publisher *cluster.Cluster) {
				publishAll(w.t, publisher, strings.Repeat("x", 900<<10))
			},
		},
	} {
		for _, later := range [][]string{nil, {"after"}} {
			t.Run(fmt.Sprintf("%s, and %d follow", title, len(later)), func(t *testing.T) {
				inNewsroom(t, func(t *testing.T, w newsroom) {
					reader, publisher, _ := w.three(func(cfg *clustertest.Config) {
						if c.change != nil {
							c.change(cfg)
						}
					})
					s, spared := streamOn(t, reader, news), streamOn(t, reader, sport)
					require.NoError(t, sport.Publish(publisher.System(), "goal"))
					publishAll(t, publisher, "before")
					c.lose(w, reader, publisher)
					publishAll(t, publisher, later...)
					requireGapAfter(t, s, "before")
					requireOpenAfter(t, spared, "goal")

					again := streamOn(t, reader, news)
					publishAll(t, publisher, "anew")
					requireOpenAfter(t, again, "anew")
				})
			})
		}
	}
}

// gauge is an actor.Memory whose use the test sets.
type gauge struct{ live atomic.Int64 }

func (*gauge) Limit() int64  { return 1 << 30 }
func (g *gauge) Live() int64 { return g.live.Load() }
func (*gauge) Collect()      {}

func TestANodeThatIsLowOnMemoryEndsItsStreamAndCanOpenAnother(t *testing.T) {
	inNewsroom(t, func(t *testing.T, w newsroom) {
		var memory gauge
		reader := w.open("reader:1", func(c *clustertest.Config) { c.System.Memory = &memory })
		publisher := w.open("publisher:1")
		w.AwaitUp(time.Minute)
		s := streamOn(t, reader, news)
		memory.live.Store(memory.Limit())
		time.Sleep(2 * time.Second)
		publishAll(t, publisher, "lost")
		requireGapAfter(t, s)

		again := streamOn(t, reader, news)
		memory.live.Store(0)
		time.Sleep(5 * time.Second)
		publishAll(t, publisher, "anew")
		requireOpenAfter(t, again, "anew")
	})
}

type headline struct{ Text string }

func (h headline) String() string { return h.Text }

func TestAPublicationThatTheReaderCantUseEndsItsStream(t *testing.T) {
	type plain struct{ Text string }
	const anything = pubsub.Topic[fmt.Stringer]("anything")
	for title, register := range map[string]func(*codec.Registry) error{
		"its type is unknown":           func(*codec.Registry) error { return nil },
		"its type isn't of the topic's": func(reg *codec.Registry) error { return codec.Register[plain](reg, "test.Headline.v1") },
	} {
		t.Run(title, func(t *testing.T) {
			inNewsroom(t, func(t *testing.T, w newsroom) {
				reader, publisher, _ := w.three()
				require.NoError(t, register(reader.System().Registry()))
				require.NoError(t, codec.Register[headline](publisher.System().Registry(), "test.Headline.v1"))
				s := streamOn(t, reader, anything)
				require.NoError(t, anything.Publish(publisher.System(), headline{"lost"}))
				requireGapAfter(t, s)
			})
		})
	}
}

func TestAFullConnectionToAnUnreachableReaderEndsItsStreamAndDelaysNobody(t *testing.T) {
	inNewsroom(t, func(t *testing.T, w newsroom) {
		reader, publisher, _ := w.three(func(c *clustertest.Config) { c.Remote.BufferMax = 1 << 20 })
		s := streamOn(t, reader, news)
		w.Stall(reader)
		w.awaitUnreachable(publisher)
		noise := make([]byte, 20_000) // it can't be compressed
		_, _ = rand.Read(noise)
		page := func(i int) string { return fmt.Sprint(i, string(noise)) }
		begun := time.Now()
		for i := range 300 {
			require.NoError(t, news.Publish(publisher.System(), page(i)))
		}
		require.Zero(t, time.Since(begun))
		require.NotZero(t, publisher.System().Dropped(actor.DropBackpressure))
		w.Heal(reader)
		got, end := drain(t, s)
		require.ErrorIs(t, end, pubsub.ErrGap)
		for i, msg := range got {
			require.Equal(t, page(i), msg)
		}
	})
}

func TestSubscribersMissNothingWhileTheirNodeIsBrieflyUnreachable(t *testing.T) {
	inNewsroom(t, func(t *testing.T, w newsroom) {
		reader, publisher, _ := w.three()
		member := testkit.NewProbe(t, reader.System())
		require.NoError(t, news.SubscribeGroup(reader.System(), "archive", testkit.Ref[string](member)))
		s := streamOn(t, reader, news)
		w.Cut(reader)
		w.awaitUnreachable(publisher, reader)
		publishAll(t, publisher, "meanwhile")
		w.Heal(reader)
		requireOpenAfter(t, s, "meanwhile")
		member.Expect("meanwhile")
	})
}

func TestConcurrentPublishersOnAFullConnectionLeaveAStreamOpen(t *testing.T) {
	const publishers, each = 20, 100
	inNewsroom(t, func(t *testing.T, w newsroom) {
		reader, publisher, _ := w.three(func(c *clustertest.Config) { c.Remote.BufferMax, c.Remote.Connections = 1<<20, 3 })
		s := streamOn(t, reader, news)
		w.Net.Stall("publisher:1", "reader:1")
		time.AfterFunc(100*time.Millisecond, func() { w.Heal(reader) })
		var all sync.WaitGroup
		for range publishers {
			all.Go(func() {
				for i := range each {
					size := 2000
					if i == each/2 {
						size = 300_000 // it takes the connection for large messages
					}
					_ = news.Publish(publisher.System(), strings.Repeat("x", size)) // the count below shows a failure
				}
			})
		}
		all.Wait()
		got, end := drain(t, s)
		require.NoError(t, end)
		require.Len(t, got, publishers*each)
	})
}

func TestAStreamEndsIfANodeHasPublishedBeforeItKnewOfTheStream(t *testing.T) {
	t.Run("it was unreachable when the stream opened", func(t *testing.T) {
		inNewsroom(t, func(t *testing.T, w newsroom) {
			reader, publisher, _ := w.three()
			w.Cut(publisher)
			w.awaitUnreachable(reader)
			s, spared := streamOn(t, reader, news), streamOn(t, reader, sport)
			publishAll(t, publisher, "lost")
			w.Heal(publisher)
			requireGapAfter(t, s)
			requireOpenAfter(t, spared)
		})
	})
	t.Run("and its publications arrive for other subscribers", func(t *testing.T) {
		inNewsroom(t, func(t *testing.T, w newsroom) {
			reader, publisher, _ := w.three()
			subscriber := testkit.NewProbe(t, reader.System())
			require.NoError(t, news.Subscribe(reader.System(), testkit.Ref[string](subscriber)))
			settled()
			w.Cut(publisher)
			w.awaitUnreachable(reader)
			s := streamOn(t, reader, news)
			publishAll(t, publisher, "lost")
			time.Sleep(30 * time.Second)
			publishAll(t, publisher, "after")
			w.Heal(publisher)
			requireGapAfter(t, s)
			subscriber.Expect("after")
		})
	})
	starting := func(t *testing.T, w newsroom, cutFor time.Duration, messages ...string) *pubsub.Stream[string] {
		reader := w.open("reader:1")
		w.AwaitUp(time.Minute)
		s := streamOn(t, reader, news)
		w.Net.Cut("publisher:1", "reader:1")
		publishAll(t, w.open("publisher:1"), messages...)
		time.Sleep(cutFor)
		w.Heal(reader)
		return s
	}
	t.Run("it has given up waiting for the cluster", func(t *testing.T) {
		inNewsroom(t, func(t *testing.T, w newsroom) { requireGapAfter(t, starting(t, w, 15*time.Second, "lost")) })
	})
	t.Run("but not if it has held the publication back", func(t *testing.T) {
		inNewsroom(t, func(t *testing.T, w newsroom) { requireOpenAfter(t, starting(t, w, time.Second, "held"), "held") })
	})
}

func TestAStreamNoticesALossBetweenZones(t *testing.T) {
	inNewsroom(t, func(t *testing.T, w newsroom) {
		open := func(addr, zone string) *cluster.Cluster {
			return w.open(addr, func(c *clustertest.Config) {
				c.Zone, c.OtherZones, c.Seeds = zone, []string{"reader:1", "publisher:1"}, []string{addr}
			})
		}
		reader, publisher := open("reader:1", "eu"), open("publisher:1", "us")
		time.Sleep(20 * time.Second)
		s, spared := streamOn(t, reader, news), streamOn(t, reader, sport)
		publishAll(t, publisher, "before")
		w.Cut(reader)
		time.Sleep(20 * time.Second)
		publishAll(t, publisher, "lost")
		time.Sleep(30 * time.Second)
		w.Heal(reader)
		requireGapAfter(t, s, "before")
		requireOpenAfter(t, spared)
	})
}

func TestACrashEndsTheStreamsOfTheTopicsToWhichTheNodeHasPublished(t *testing.T) {
	inNewsroom(t, func(t *testing.T, w newsroom) {
		reader, publisher, _ := w.three()
		s, spared := streamOn(t, reader, news), streamOn(t, reader, sport)
		publishAll(t, publisher, "before")
		w.Cut(publisher)
		publishAll(t, publisher, "lost")
		w.Stop(publisher)
		reader.Down("publisher:1")
		requireGapAfter(t, s, "before")
		requireOpenAfter(t, spared)
	})
}

// lastWords calls say when it stops, which is after its node has left the cluster.
type lastWords struct{ say func() }

func (lastWords) Receive(*actor.Context)    {}
func (l lastWords) PostStop(*actor.Context) { l.say() }

func TestWhatActorsSendWhileTheyStopIsDeliveredOrCounted(t *testing.T) {
	const desks = services.ServiceKey[string]("desks")
	// stop returns the probes of a subscriber, a group and a service, and the result of Publish.
	stop := func(t *testing.T, w newsroom, reader, publisher *cluster.Cluster, delay time.Duration) (probes [3]*testkit.Probe, err error) {
		for i := range probes {
			probes[i] = testkit.NewProbe(t, reader.System())
		}
		require.NoError(t, sport.Subscribe(reader.System(), testkit.Ref[string](probes[0])))
		require.NoError(t, sport.SubscribeGroup(reader.System(), "archive", testkit.Ref[string](probes[1])))
		require.NoError(t, desks.Register(reader.System(), testkit.Ref[string](probes[2])))
		sys := publisher.System()
		local, _ := listener(t, sys) // it must not hide the loss of the other copies
		require.NoError(t, sport.Subscribe(sys, local))
		publishAll(t, publisher, "first")
		testkit.Must(sys.Spawn("", func() actor.Actor {
			return lastWords{func() {
				time.Sleep(delay)
				if err := errors.Join(sport.Publish(sys, "last"), desks.SendToAll(sys, "last")); err != nil {
					t.Error(err)
				}
				err = news.Publish(sys, "last")
			}}
		}))
		w.Stop(publisher)
		return probes, err
	}
	t.Run("at once", func(t *testing.T) {
		inNewsroom(t, func(t *testing.T, w newsroom) {
			reader, publisher, _ := w.three(func(c *clustertest.Config) { c.System.StopBudget = 20 * time.Second })
			s := streamOn(t, reader, news)
			probes, err := stop(t, w, reader, publisher, time.Millisecond)
			require.NoError(t, err)
			for _, p := range probes {
				p.Expect("last")
			}
			requireOpenAfter(t, s, "first", "last")
		})
	})
	t.Run("after the members have stopped listening", func(t *testing.T) {
		inNewsroom(t, func(t *testing.T, w newsroom) {
			reader, publisher, _ := w.three()
			streamOn(t, reader, news)
			_, err := stop(t, w, reader, publisher, 7*time.Second)
			require.ErrorIs(t, err, actor.ErrStopped, "the stream can't be told of the loss")
			require.EqualValues(t, 4, publisher.System().Dropped(actor.DropUnreachable))
		})
	})
}
