package remote_test

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestMessagesOfAllSizesKeepTheirOrder(t *testing.T) {
	pair(t, func(t *testing.T, _ *memnet.Network, a, b *node) {
		there := b.inbox("there")
		ref := a.sys.RefOf(there.pid.Location())
		sizes := []int{300 << 10, 1, 1 << 20, 257 << 10, 5 << 20}
		for i, size := range sizes {
			require.NoError(t, ref.TryTell(blob{B: bytes.Repeat([]byte{byte(i)}, size)}))
		}
		for i := range sizes {
			require.EqualValues(t, i, there.next().(blob).B[0])
		}
	})
}

func TestAMessageOf64MiBArrives(t *testing.T) {
	short.Skip(t, "it is a stress test")
	cfg := remote.Config{LargeMax: 70 << 20}
	b := start(t, cfg)
	hold := &holding{&transport.TCP{}, largeStream, make(chan struct{})}
	cfg.Transport = hold
	a := start(t, cfg)
	free := sync.OnceFunc(func() { close(hold.release) })
	t.Cleanup(free)
	there := b.inbox("there")
	ref := a.sys.RefAt(b.rem.Addr(), "/user/there")
	require.NoError(t, ref.TryTell(blob{B: make([]byte, 64<<20)}))
	require.ErrorIs(t, ref.TryTell(blob{B: make([]byte, 64<<20)}), actor.ErrBackpressure, "one more has no room")
	free()
	ref.Tell(ping{1})
	got := map[string]bool{fmt.Sprintf("%T", there.next()): true, fmt.Sprintf("%T", there.next()): true}
	require.Equal(t, map[string]bool{"remote_test.blob": true, "remote_test.ping": true}, got)
}

// holding is a transport that, on selected kinds of streams, holds back all data after the hello.
type holding struct {
	transport.Transport
	streams string // the kinds of streams to hold back, each as its byte in the hello
	release chan struct{}
}

// The kind of a stream, as a hello encodes it.
const (
	ordinaryStream = "\x01"
	largeStream    = "\x03"
)

func (h *holding) Dial(addr string, done func(transport.Conn, error)) func() {
	return h.Transport.Dial(addr, func(c transport.Conn, err error) {
		if err == nil {
			c = &heldConn{Conn: c, holding: h}
		}
		done(c, err)
	})
}

type heldConn struct {
	transport.Conn
	transport.Handler
	*holding
	said bool
	held bool
}

func (c *heldConn) Start(h transport.Handler) {
	c.Handler = h
	c.Conn.Start(c)
}

func (c *heldConn) Outgoing() [][]byte {
	if c.held {
		<-c.release
	}
	b := c.Handler.Outgoing()
	if !c.said && len(b) > 0 && len(b[0]) > 11 {
		c.said = true
		c.held = strings.IndexByte(c.streams, b[0][11]) >= 0 // magic, length, kind, two versions, stream
	}
	return b
}

// heldPair returns two nodes. The first holds back the streams of some kinds until free is called.
func heldPair(t *testing.T, streams string) (a, b *node, free func()) {
	net := memnet.New()
	hold := &holding{net.Node("a:1"), streams, make(chan struct{})}
	free = sync.OnceFunc(func() { close(hold.release) })
	a, b = start(t, remote.Config{Listen: "a:1", Transport: hold}), start(t, memConfig(net, "b:1"))
	t.Cleanup(free)
	return a, b, free
}

func TestOnlyItsOwnReceiverWaitsBehindALargeMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, free := heldPair(t, largeStream)
		there, other := b.inbox("there"), b.inbox("other")
		ref := a.sys.RefAt("b:1", "/user/there")
		ref.Tell(blob{B: make([]byte, 2<<20)})
		for n := range 300 { // more than the limit for large messages
			require.NoError(t, ref.TryTell(ping{n}))
			a.sys.RefAt("b:1", "/user/other").Tell(ping{n})
			other.expect(ping{n})
			ref.Tell(urgent{n})
			there.expect(urgent{n})
		}
		free()
		require.Len(t, there.next().(blob).B, 2<<20)
		for n := range 300 {
			there.expect(ping{n})
		}
	})
}

func TestALargeMessageWaitsForEarlierSmallOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, free := heldPair(t, ordinaryStream)
		there := b.inbox("there")
		ref := a.sys.RefAt("b:1", "/user/there")
		ref.Tell(ping{1})
		ref.Tell(blob{B: make([]byte, 2<<20)})
		there.none()
		require.ErrorIs(t, a.rem.Flush(t.Context()), actor.ErrTimeout, "nothing moves")
		free()
		require.NoError(t, a.rem.Flush(t.Context()))
		there.expect(ping{1})
		require.Len(t, there.next().(blob).B, 2<<20)
	})
}

// Control messages still arrive while all ordinary and large connections are stalled with full queues.
// BenchmarkControlDelay measures their latency, and the simulator checks a limit on it.
func TestControlPassesFullQueues(t *testing.T) {
	hold := &holding{&transport.TCP{}, ordinaryStream + largeStream, make(chan struct{})}
	cfg := remote.Config{Connections: 4, LargeMax: 1 << 20, BackpressureTimeout: -1, CompressFrom: -1}
	b := start(t, cfg)
	cfg.Transport = hold
	a := start(t, cfg)
	free := sync.OnceFunc(func() { close(hold.release) })
	t.Cleanup(free)
	there := b.inbox("there")
	sent := fill(t, a, b)
	require.Greater(t, a.rem.Stats().QueuedBytes, 4<<20)
	queued := a.rem.Stats().Queued
	for n := range 200 {
		a.sys.RefAt(b.rem.Addr(), "/user/there").Tell(urgent{n})
		there.expect(urgent{n})
	}
	require.Equal(t, queued, a.rem.Stats().Queued, "nothing else has moved")
	for dock := range sent {
		require.Empty(t, dock.ch)
	}
	free()
	for dock, n := range sent {
		for range n {
			require.IsType(t, blob{}, dock.next())
		}
	}
}

// fill sends ordinary and large messages to actors of b until both kinds of queues are full, and
// returns how many each actor was sent.
func fill(t *testing.T, a, b *node) map[*inbox]int {
	sent := map[*inbox]int{}
	var docks []*inbox
	for n := range 16 {
		docks = append(docks, b.inbox(fmt.Sprint("dock", n)))
	}
	for _, size := range []int{100 << 10, 500 << 10} {
		for room := true; room; {
			room = false
			for _, dock := range docks {
				err := a.sys.RefOf(dock.pid.Location()).TryTell(blob{B: make([]byte, size)})
				if err != nil {
					require.ErrorIs(t, err, actor.ErrBackpressure)
					continue
				}
				sent[dock]++
				room = true
			}
		}
	}
	return sent
}

func TestDeclaredRecipientsKeepTheirOrderOnTheLargeConnection(t *testing.T) {
	cfg := remote.Config{LargeTo: []string{"/user/images/**", "/user/there"}}
	pairOf(t, cfg, func(t *testing.T, _ *memnet.Network, a, b *node) {
		there := b.inbox("there")
		ref := a.sys.RefAt(b.rem.Addr(), "/user/there")
		for n := range 20 {
			ref.Tell(blob{B: append(make([]byte, 400<<10*(n%2)), byte(n))})
		}
		for n := range 20 {
			m := there.next().(blob)
			require.Equal(t, byte(n), m.B[len(m.B)-1])
		}
	})
}

// Messages between each sender and receiver arrive in order, followed by the sender's Terminated.
func TestPairsKeepTheirOrderOverLanes(t *testing.T) {
	for _, n := range []int{1, 3, 16} {
		t.Run(fmt.Sprintf("%d lanes", n), func(t *testing.T) {
			cfg := remote.Config{Connections: n}
			pairOf(t, cfg, func(t *testing.T, _ *memnet.Network, a, b *node) {
				const senders, count = 6, 200
				watcher := b.inbox("watcher")
				var all []actor.PID
				for s := range senders {
					from := a.inbox(fmt.Sprint("from", s))
					all = append(all, from.pid)
					watcher.pid.Tell(watchIt{b.sys.RefOf(from.pid.Location())})
					for i := range count {
						from.pid.Tell(tellIt{a.sys.RefOf(watcher.pid.Location()), askMe{N: s*count + i}})
					}
				}
				for s, pid := range all {
					pid.Tell(stopIt{a.sys.RefOf(watcher.pid.Location()), pong{s}})
				}
				next, ended := [senders]int{}, map[string]bool{}
				for range senders * (count + 2) {
					switch m := watcher.next().(type) {
					case askMe:
						require.Equal(t, next[m.N/count], m.N%count)
						next[m.N/count]++
					case pong:
						require.Equal(t, count, next[m.N])
						next[m.N]++
					case actor.Terminated:
						name := m.Ref.Path()
						var s int
						_, err := fmt.Sscanf(name, "/user/from%d", &s)
						require.NoError(t, err)
						require.Equal(t, count+1, next[s], "the end comes after everything else")
						ended[name] = true
					}
				}
				require.Len(t, ended, senders)
			})
		})
	}
}

// The Terminated travels on the control connection, so it could overtake the slow large message.
func TestTheEndOfAnActorComesAfterItsLargeMessages(t *testing.T) {
	short.Skip(t, "it is a stress test")
	pair(t, func(t *testing.T, _ *memnet.Network, a, b *node) {
		watcher, from := b.inbox("watcher"), a.inbox("from")
		who := b.sys.RefOf(from.pid.Location())
		watcher.pid.Tell(watchIt{who})
		from.pid.Tell(tellIt{a.sys.RefOf(watcher.pid.Location()), ping{1}})
		watcher.expect(ping{1})
		from.pid.Tell(stopIt{a.sys.RefOf(watcher.pid.Location()), blob{B: make([]byte, 20<<20)}})
		require.IsType(t, blob{}, watcher.next())
		watcher.expect(actor.Terminated{Ref: who})
	})
}

func TestValidateRejectsInvalidConnectionAndLargeMessageSettings(t *testing.T) {
	require.ErrorContains(t, remote.Config{Connections: 17}.Validate(), "from 1 to 16")
	require.ErrorContains(t, remote.Config{LargeMax: 2 << 30}.Validate(), "LargeMax")
	require.ErrorContains(t, remote.Config{LargeTo: []string{"x"}}.Validate(), "LargeTo")
	require.ErrorContains(t, remote.Config{FrameMax: 1 << 20, Connections: 16}.Validate(), "connections share")
	require.NoError(t, remote.Config{Connections: 16, LargeMax: -1}.Validate())
}
