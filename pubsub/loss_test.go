package pubsub_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit"
)

// noise returns a text that can't be compressed.
func noise(size int) string {
	b := make([]byte, size)
	_, _ = rand.Read(b)
	return string(b)
}

// narrow is a transport whose accepted connections each read a megabyte per second while on is set.
type narrow struct {
	transport.Transport
	on *atomic.Bool
}

type narrowConn struct {
	transport.Conn
	on *atomic.Bool
}

type narrowHandler struct {
	transport.Handler
	on *atomic.Bool
}

func (n narrow) Listen(addr string, accept func(transport.Conn)) (transport.Listener, error) {
	return n.Transport.Listen(addr, func(c transport.Conn) { accept(narrowConn{c, n.on}) })
}

func (n narrowConn) Start(h transport.Handler) { n.Conn.Start(narrowHandler{h, n.on}) }

func (n narrowHandler) Data(b []byte) {
	if n.on.Load() {
		time.Sleep(time.Duration(len(b)) * time.Microsecond)
	}
	n.Handler.Data(b)
}

func TestAStreamOpensWithoutWaitingForLargePublications(t *testing.T) {
	inNewsroom(t, func(t *testing.T, w newsroom) {
		var slow atomic.Bool
		reader, publisher, _ := w.three(func(c *clustertest.Config) { c.Remote.Transport = narrow{c.Remote.Transport, &slow} })
		subscriber, heard := listener(t, reader.System())
		require.NoError(t, news.Subscribe(reader.System(), subscriber))
		settled()
		slow.Store(true)
		for range 20 {
			require.NoError(t, news.Publish(publisher.System(), noise(500_000)))
		}
		quiet, busy := streamOn(t, reader, sport), streamOn(t, reader, news)
		require.Zero(t, heard(), "the large publications are still on their way")
		publishAll(t, publisher, "after")
		requireOpenAfter(t, busy, "after")
		requireOpenAfter(t, quiet)
		require.Equal(t, 21, heard())
	})
}

// twoZones starts a reader in one zone, and a publisher and another node in a second zone.
func (w newsroom) twoZones() (reader, publisher *cluster.Cluster) {
	open := func(addr, zone, seed string) *cluster.Cluster {
		return w.open(addr, func(c *clustertest.Config) {
			c.Zone, c.OtherZones, c.Seeds = zone, []string{"reader:1", "other:1"}, []string{seed}
		})
	}
	reader, _, publisher = open("reader:1", "eu", "reader:1"), open("other:1", "us", "other:1"), open("publisher:1", "us", "other:1")
	time.Sleep(30 * time.Second)
	return reader, publisher
}

func TestAStreamEndsIfANodeStopsWhileItsZoneIsCutOff(t *testing.T) {
	for _, openedBefore := range []bool{true, false} {
		t.Run(fmt.Sprint("opened before the cut: ", openedBefore), func(t *testing.T) {
			inNewsroom(t, func(t *testing.T, w newsroom) {
				reader, publisher := w.twoZones()
				if !openedBefore {
					w.Cut(reader)
					time.Sleep(time.Minute)
				}
				s := streamOn(t, reader, news)
				w.Cut(reader)
				time.Sleep(time.Minute)
				publishAll(t, publisher, "lost", "lost", "lost", "lost", "lost")
				w.Stop(publisher)
				w.Heal(reader)
				requireGapAfter(t, s)
				if openedBefore {
					require.GreaterOrEqual(t, publisher.System().Dropped(actor.DropUnreachable), uint64(5))
				}
			})
		})
	}
}

// Unlike a crash, a graceful stop ends even the streams of topics to which the node had never published.
func TestAStreamEndsIfTheLastReportOfALeavingNodeIsLost(t *testing.T) {
	inNewsroom(t, func(t *testing.T, w newsroom) {
		reader, publisher, _ := w.three()
		s := streamOn(t, reader, news)
		time.Sleep(5 * time.Second)
		require.NoError(t, publisher.System().OnStop(actor.PhaseBeforeSystemTerminate, "publish in vain", func(context.Context) error {
			w.Cut(publisher)
			return news.Publish(publisher.System(), "lost")
		}))
		w.Stop(publisher)
		requireGapAfter(t, s)
	})
}

func TestAStreamStaysOpenWhenANodeOfAnotherZoneStops(t *testing.T) {
	inNewsroom(t, func(t *testing.T, w newsroom) {
		reader, publisher := w.twoZones()
		s, quiet := streamOn(t, reader, news), streamOn(t, reader, sport)
		publishAll(t, publisher, "last")
		w.Stop(publisher)
		requireOpenAfter(t, s, "last")
		requireOpenAfter(t, quiet)
	})
}

func TestPublicationsForAnUnreachableNodeLeaveRoomForOtherMessages(t *testing.T) {
	for _, size := range []int{1000, 400_000} {
		t.Run(fmt.Sprint(size, " bytes"), func(t *testing.T) {
			inNewsroom(t, func(t *testing.T, w newsroom) {
				reader, publisher, _ := w.three()
				s, direct := streamOn(t, reader, news), testkit.NewProbe(t, reader.System())
				member, _ := listener(t, reader.System())
				require.NoError(t, news.SubscribeGroup(reader.System(), "archive", member))
				settled()
				w.Cut(reader)
				w.awaitUnreachable(publisher)
				page := noise(size)
				for publisher.System().Dropped(actor.DropBackpressure) == 0 {
					require.NoError(t, news.Publish(publisher.System(), page))
				}
				require.NoError(t, news.Publish(publisher.System(), page)) // the first drop may have been the group's copy
				require.NoError(t, publisher.System().RefOf(direct.PID().Location()).TryTell(page))
				w.Heal(reader)
				_, end := drain(t, s)
				require.ErrorIs(t, end, pubsub.ErrGap)
				direct.Expect(page)
			})
		})
	}
}

func TestAStreamThatOpensAfterANodeHasLeftEndsIfThatNodeStillPublishes(t *testing.T) {
	inNewsroom(t, func(t *testing.T, w newsroom) {
		reader, publisher, _ := w.three()
		require.NoError(t, sport.Publish(publisher.System(), "early"))
		left, opened := make(chan struct{}), make(chan struct{})
		testkit.Must(publisher.System().Spawn("", func() actor.Actor {
			return lastWords{func() {
				close(left)
				<-opened
				_ = news.Publish(publisher.System(), "last") // the stream shows the outcome
			}}
		}))
		go w.Stop(publisher)
		<-left
		w.Until("the publisher is removed", time.Second, func() bool { return len(reader.Members()) == 2 })
		settled()
		s, spared := streamOn(t, reader, news), streamOn(t, reader, sport)
		close(opened)
		requireGapAfter(t, s)
		requireOpenAfter(t, spared)
	})
}

func TestANodeThatStopsBeforeItHasJoinedCountsTheCopiesForOtherNodes(t *testing.T) {
	for seed, counted := range map[string]bool{"absent:1": true, "publisher:1": false} {
		t.Run("its seed is "+seed, func(t *testing.T) {
			inNewsroom(t, func(t *testing.T, w newsroom) {
				w.Seeds = []string{seed}
				publisher := w.open("publisher:1")
				local, _ := listener(t, publisher.System())
				require.NoError(t, news.Subscribe(publisher.System(), local))
				const held = 100 // far more than the undelivered requests to join
				for range held {
					require.NoError(t, news.Publish(publisher.System(), "held"))
				}
				w.Stop(publisher)
				dropped := publisher.System().Dropped(actor.DropUnreachable)
				if counted {
					require.GreaterOrEqual(t, dropped, uint64(held))
				} else {
					require.Zero(t, dropped)
				}
			})
		})
	}
}
