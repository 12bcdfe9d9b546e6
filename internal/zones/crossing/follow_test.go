package crossing

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// entrances holds a sender, and two entrances of another zone that answer the message "flush".
type entrances struct {
	sender *actor.System
	self   membership.Node
	a, b   Target
	links  map[Target]*Links
	got    atomic.Int64 // how many numbers have arrived in order
}

func newEntrances(t *testing.T) *entrances {
	e, net := &entrances{links: map[Target]*Links{}}, memnet.New()
	start := func(addr string, view membership.View) (*Links, Target) {
		sys, err := actor.NewSystem("test", actor.Config{})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
		_, err = remote.Start(sys, remote.Config{Listen: addr, Transport: net.Node(addr)})
		require.NoError(t, err)
		require.NoError(t, Register(sys.Registry()))
		self := membership.Node{Addr: addr, UID: sys.UID()}
		l, err := Start(Config{System: sys, Self: self, State: func() membership.View { return view }, DeliverBy: 20 * time.Second})
		require.NoError(t, err)
		t.Cleanup(l.Close)
		_, err = sys.Spawn("counter", func() actor.Actor { return actor.Func(e.receive) })
		require.NoError(t, err)
		target := Target{Zone: "us", Node: self, Path: "/user/counter"}
		e.links[target] = l
		return l, target
	}
	_, e.a = start("a:1", membership.View{})
	_, e.b = start("b:1", membership.View{})
	us := membership.Assemble(1, []membership.Member{
		{Node: e.a.Node, Status: membership.Up, UpNumber: 1}, {Node: e.b.Node, Status: membership.Up, UpNumber: 2},
	})
	l, _ := start("far:1", membership.View{}.WithZones("eu", []membership.Zone{{Name: "us", State: us}}))
	e.sender, e.self = l.System, l.Self
	return e
}

func (e *entrances) receive(ctx *actor.Context) {
	if n, ok := ctx.Message().(int64); ok {
		e.got.CompareAndSwap(n, n+1)
	} else if ctx.Message() == "flush" {
		ctx.Reply(true)
	}
}

func TestAnEntranceThatChangesBackStallsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEntrances(t)
		var sending atomic.Int64
		sending.Add(1) // the first flush is late
		current, sent := e.b, int64(0)
		send := func(to Target) {
			if to != current && Follow(e.sender, current, to, &sending, "flush") {
				current = to
			}
			Ref(e.sender, current).Tell(sent)
			sent++
		}
		send(e.b)
		send(e.a)
		send(e.b)
		sending.Add(-1)
		time.Sleep(time.Second)
		require.Equal(t, sent, e.got.Load())
		send(e.b)
		time.Sleep(time.Second)
		require.Equal(t, e.b, current)
		require.Equal(t, sent, e.got.Load())
	})
}

func TestAnEntranceKnowsTheOriginsWhoseMessagesAreHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEntrances(t)
		var sending atomic.Int64
		sending.Add(1)
		require.True(t, Follow(e.sender, e.a, e.b, &sending, "flush"))
		Ref(e.sender, e.b).Tell(int64(0))
		time.Sleep(time.Second)
		require.Zero(t, e.got.Load())
		require.Equal(t, []membership.Node{e.self}, e.links[e.b].activeOrigins(activeFor), "else the entrance would leave without them")
		sending.Add(-1)
		time.Sleep(time.Second)
		require.EqualValues(t, 1, e.got.Load())
	})
}
