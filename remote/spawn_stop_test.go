package remote_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// spawnHost is a node that runs actors for an owner on another node. The owner's node also keeps
// sending to a spawned actor without an owner, for which the host's stop must not wait.
type spawnHost struct {
	net         *memnet.Network
	host, guest *node
	owned       []actor.PID
	handled     atomic.Int64 // all messages that the owned actors have seen
}

func withSpawnHost(t *testing.T, test func(*testing.T, *spawnHost)) {
	for _, connections := range []int{1, 4} {
		t.Run(fmt.Sprint(connections, " connections"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &spawnHost{net: memnet.New()}
				guest, host := memConfig(h.net, "a:1"), memConfig(h.net, "b:1")
				guest.CompressFrom, guest.Connections, host.Connections = -1, connections, connections
				host.Transport, host.Access.Spawn = slowReader{host.Transport}, []remote.Class{remote.Member}
				h.guest, h.host = start(t, guest), start(t, host)
				defer time.Sleep(time.Minute) // until the readers have ended
				defer h.guest.stop()
				defer h.host.stop()
				h.spawn(t)
				time.Sleep(time.Second)
				test(t, h)
			})
		})
	}
}

func (h *spawnHost) spawn(t *testing.T) {
	for kind, receive := range map[string]actor.Func{"counter": func(*actor.Context) { h.handled.Add(1) }, "sink": func(*actor.Context) {}} {
		require.NoError(t, h.host.rem.Offer(kind, func(any) (func() actor.Actor, error) {
			return func() actor.Actor { return receive }, nil
		}))
	}
	sink, err := h.guest.rem.Spawn(within(t), "b:1", remote.SpawnRequest{Kind: "sink"})
	require.NoError(t, err)
	owner, err := h.guest.sys.Spawn("owner", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			_ = sink.TryTell(ping{})
			ctx.After(50*time.Millisecond, "again")
		})
	})
	require.NoError(t, err)
	owner.Tell("start")
	for range 4 {
		pid, err := h.guest.rem.Spawn(within(t), "b:1", remote.SpawnRequest{Kind: "counter", Owner: owner})
		require.NoError(t, err)
		h.owned = append(h.owned, pid)
	}
}

// stop stops the host, and returns how long that has taken.
func (h *spawnHost) stop(t *testing.T) time.Duration {
	began := time.Now()
	require.NoError(t, h.host.sys.Stop(context.Background()))
	t.Log("the stop took", time.Since(began))
	return time.Since(began)
}

func TestSpawnHostStopsDespiteUnrelatedTraffic(t *testing.T) {
	withSpawnHost(t, func(t *testing.T, h *spawnHost) {
		require.Less(t, h.stop(t), time.Second)
		require.Zero(t, h.handled.Load(), "the actors don't see the acknowledgements")
	})
}

func TestSpawnHostWaitsForMessagesInTransit(t *testing.T) {
	for name, sizes := range map[string][]int{"slow frames": {100_000, 100_000, 100_000}, "a message in parts": {400_000}} {
		t.Run(name, func(t *testing.T) {
			for receiver := range 4 { // the receivers use different connections
				withSpawnHost(t, func(t *testing.T, h *spawnHost) {
					for _, size := range sizes {
						h.owned[receiver].Tell(blob{B: make([]byte, size)})
					}
					h.stop(t)
					require.EqualValues(t, len(sizes), h.handled.Load())
				})
			}
		})
	}
}

func TestSpawnHostWaitsForAnOwnerThatStillSends(t *testing.T) {
	for _, sent := range []int{20, 500} {
		withSpawnHost(t, func(t *testing.T, h *spawnHost) {
			for n := range sent {
				time.AfterFunc(time.Duration(n)*100*time.Millisecond, func() { h.owned[n%4].Tell(ping{n}) })
			}
			require.Less(t, h.stop(t), 7*time.Second)
			require.GreaterOrEqual(t, int(h.handled.Load()), min(sent, 50))
		})
	}
}

func TestSpawnHostStopsIfTheOwnerFallsSilent(t *testing.T) {
	for _, after := range []time.Duration{0, 100 * time.Millisecond} {
		withSpawnHost(t, func(t *testing.T, h *spawnHost) {
			time.AfterFunc(after, func() { h.net.Stall("a:1", "b:1") })
			defer h.net.Heal("a:1", "b:1")
			require.Less(t, h.stop(t), 15*time.Second)
		})
	}
}
