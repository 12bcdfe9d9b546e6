package cluster_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/rawpeer"
	"github.com/troupe-go/troupe/remote"
)

type (
	crumb  struct{ N int }
	poison struct{}
)

const (
	preyRoom = 500 // capacity of the prey's mailbox
	many     = 1   // crumbs with this number are handled without being reported
)

// prey is the actor that the test floods, on a node of the victim cluster.
type prey struct {
	v       *victim
	release chan struct{} // receives one value for each crumb that may be handled
	ate     chan int      // numbers of the handled crumbs, except many
	died    chan struct{}
	shed    chan struct{}
}

func newPrey(v *victim) *prey {
	v.t.Helper()
	p := &prey{v, make(chan struct{}), make(chan int, 1), make(chan struct{}, preyRoom), make(chan struct{}, 100**hostileConns)}
	sys := v.nodes[0].System()
	require.NoError(v.t, codec.Register[crumb](sys.Registry(), "test.crumb"))
	require.NoError(v.t, codec.Register[poison](sys.Registry(), "test.poison"))
	_, err := sys.Spawn("prey", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			switch m := ctx.Message().(type) {
			case crumb:
				<-p.release
				if m.N != many {
					p.ate <- m.N
				}
			case poison:
				p.died <- struct{}{}
				panic("poison")
			}
		})
	}, actor.Bounded(preyRoom))
	require.NoError(v.t, err)
	letters, err := sys.Spawn("letters", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if l, ok := ctx.Message().(actor.DeadLetter); ok && l.Reason == actor.DropMailboxFull {
				p.shed <- struct{}{}
			}
		})
	})
	require.NoError(v.t, err)
	actor.Subscribe[actor.DeadLetter](sys, letters)
	return p
}

// throw sends frames to the prey on a connection.
func (p *prey) throw(c io.Writer, frames ...[]byte) {
	p.v.t.Helper()
	_, err := c.Write(bytes.Join(frames, nil))
	require.NoError(p.v.t, err)
}

func crumbOf(n byte) []byte {
	return rawpeer.Message("/user/prey", "test.crumb", 0x81, 0xa1, 'N', n) // {"N": n}
}

// eats lets the prey handle one crumb, and requires that it has the number n.
func (p *prey) eats(n int) {
	p.v.t.Helper()
	late := time.After(time.Minute)
	select {
	case p.release <- struct{}{}:
	case <-late:
		require.FailNow(p.v.t, "the prey gets no crumb")
	}
	select {
	case got := <-p.ate:
		require.Equal(p.v.t, n, got)
	case <-late:
		require.FailNow(p.v.t, "the prey has not handled the crumb")
	}
}

// count receives n values from a channel.
func count[T any](p *prey, what string, from <-chan T, n int) {
	p.v.t.Helper()
	late := time.After(time.Minute)
	for i := range n {
		select {
		case <-from:
		case <-late:
			require.Failf(p.v.t, what, "%d of %d", i, n)
		}
	}
}

// TestAFloodToOneActor lets a connected peer send one actor more messages than it can handle. No other
// actor is affected, and the cluster keeps all its members.
func TestAFloodToOneActor(t *testing.T) {
	v := newVictim(t, remote.Config{})
	p := newPrey(v)
	attacks := []struct {
		title string
		run   func(c io.ReadWriter)
	}{
		{"more than it can take", func(c io.ReadWriter) {
			rounds := *hostileConns
			batch := bytes.Repeat(crumbOf(many), 100)
			for range rounds {
				p.throw(c, batch)
			}
			shed := 100*rounds - 2*preyRoom // some messages are taken out of the mailbox before their turn comes
			count(p, "what finds no room is counted", p.shed, shed)
			v.requireServing()
			late := time.After(time.Minute)
			for left := 2 * preyRoom; left > 0; left-- {
				select {
				case p.release <- struct{}{}:
				case <-p.shed:
				case <-late:
					require.Failf(v.t, "the rest is handled or counted", "%d are left", left)
				}
			}
		}},
		{"poison", func(c io.ReadWriter) {
			for range 10 {
				p.throw(c, bytes.Repeat(rawpeer.Message("/user/prey", "test.poison", 0x80), preyRoom/10))
				count(p, "each kills it", p.died, preyRoom/10)
			}
		}},
		{"types that nobody knows", func(c io.ReadWriter) {
			p.throw(c, bytes.Repeat(rawpeer.Message("/user/prey", "no.such.type", 0x80), 1000))
		}},
		{"a frame that is too large", func(c io.ReadWriter) {
			other := v.introduced(1)
			p.throw(c, binary.BigEndian.AppendUint32(nil, 1<<30))
			_, err := io.Copy(io.Discard, c)
			require.NotErrorIs(v.t, err, os.ErrDeadlineExceeded, "the node must close it")
			p.throw(other, crumbOf(3)) // a well-behaved peer still gets through
			p.eats(3)
		}},
	}
	for _, a := range attacks {
		t.Run(a.title, func(t *testing.T) {
			was := v.t
			v.t = t
			defer func() { v.t = was }()
			a.run(v.introduced(1))
			p.throw(v.introduced(1), crumbOf(2)) // another connection to the same actor
			p.eats(2)
			v.requireServing()
			for _, n := range v.nodes {
				require.Empty(t, n.Unreachable())
				require.NoError(t, n.Err())
			}
		})
	}
}
