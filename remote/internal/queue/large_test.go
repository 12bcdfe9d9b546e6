package queue

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

func largeMessage(n int) []byte {
	return proto.EndFrame(append(proto.AppendMessage(nil, testSelf, proto.BareForm, actor.Location{Path: "/a"}, actor.Location{}, 0, "m"), make([]byte, n)...), 0)
}

// The test sends messages of all sizes through both halves. They come out whole and in order, and no
// more bytes are on their way than were granted.
func TestLargeMessagesArriveWholeAndWithinTheirCredit(t *testing.T) {
	for seed := range uint64(20) {
		rnd := rand.New(rand.NewPCG(seed, 3))
		l := NewLarge(64<<20, 0, nil)
		a := proto.NewAssembly(8 << 20)
		o := streamOn(silentConn{})
		l.Open(o, proto.Identity{FrameMax: proto.SmallFrameMax << rnd.IntN(8)}, proto.BareForm)
		var sent, got [][]byte
		for range 8 {
			frame := largeMessage(1 + rnd.IntN(1<<(4+rnd.IntN(18))))
			require.Equal(t, Result{Status: Queued}, l.Put(bytes.Clone(frame), 0))
			sent = append(sent, frame[proto.HeaderSize:])
		}
		pos := taken(l, o)
		require.Equal(t, proto.KindPosition, proto.Kind(pos[proto.HeaderSize]))
		for steps := 0; len(got) < len(sent); steps++ {
			require.Less(t, steps, 1_000_000)
			b := taken(l, o)
			if len(b) == 0 {
				a.Reserve() // there is room now
				n, due := a.Grant()
				require.True(t, due, "seed %d: the sender waits and is told nothing", seed)
				l.Grant(o, n)
				continue
			}
			require.Equal(t, proto.KindPart, proto.Kind(b[proto.HeaderSize]))
			message, err := a.Add(b[proto.HeaderSize+1:])
			require.NoError(t, err)
			require.LessOrEqual(t, l.taken-a.Received(), uint64(proto.CreditWindow))
			if message != nil {
				got = append(got, bytes.Clone(message))
			}
			if n, due := a.Grant(); due {
				l.Grant(o, n)
			}
		}
		require.Equal(t, sent, got)
		require.Empty(t, taken(l, o))
	}
}

func TestAMessageCutOffStartsOverOnTheNextStream(t *testing.T) {
	l := NewLarge(64<<20, 0, nil)
	frame := largeMessage(100 << 10)
	require.Equal(t, Result{Status: Queued, Demand: true}, l.Put(bytes.Clone(frame), 0), "the first asks for a stream")
	first, second := streamOn(silentConn{}), streamOn(silentConn{})
	l.Open(first, proto.Identity{FrameMax: proto.FrameMaxDefault}, proto.BareForm)
	taken(l, first)
	require.Len(t, taken(l, first), proto.HeaderSize+1+1+3+proto.PartMax)
	require.Empty(t, taken(l, first), "the credit is used up")
	require.Empty(t, l.Drop(0), "a message of which the receiver has a part stays")
	waiting, _ := l.Close()
	require.True(t, waiting)
	require.Empty(t, taken(l, first), "that stream is over")
	l.Open(second, proto.Identity{FrameMax: proto.FrameMaxDefault}, proto.BareForm)
	l.Grant(first, 1<<30)
	taken(l, second)
	a := proto.NewAssembly(1 << 20)
	message, err := a.Add(taken(l, second)[proto.HeaderSize+1:])
	require.NoError(t, err)
	require.Nil(t, message)
	require.Empty(t, taken(l, second), "the credit of the first stream does not count")
	l.Grant(second, 1<<20)
	a.Reserve()
	a.Grant()
	message, err = a.Add(taken(l, second)[proto.HeaderSize+1:])
	require.NoError(t, err)
	require.Equal(t, frame[proto.HeaderSize:], message)
	waiting, _ = l.Close()
	require.False(t, waiting)
}

func TestLargeLaneIsBounded(t *testing.T) {
	l := NewLarge(1000, 0, nil)
	require.False(t, l.Put(make([]byte, 1001), 0).Status == Queued, "bytes")
	l.max = 1 << 20
	for range maxLargeCount {
		require.True(t, l.Put(largeMessage(1), 0).Status == Queued)
	}
	require.False(t, l.Put(largeMessage(1), 0).Status == Queued, "messages")
	require.Len(t, l.Drop(0), maxLargeCount)
	require.Zero(t, l.inParts.bytes)
	require.False(t, l.Idle())
}

// Only the beginning of a refused message is kept, but the sender still receives credit for the rest.
func TestPartsOfRefusedMessagesAreNotKept(t *testing.T) {
	const size = 4 << 20
	l, a := NewLarge(64<<20, 0, nil), proto.NewAssembly(8<<20)
	o := streamOn(silentConn{})
	l.Open(o, proto.Identity{FrameMax: proto.FrameMaxDefault}, proto.BareForm)
	refused, accepted := largeMessage(size), largeMessage(size)
	l.Put(bytes.Clone(refused), 0)
	l.Put(bytes.Clone(accepted), 0)
	taken(l, o) // discard the initial position frame
	var got [][]byte
	for len(got) < 2 {
		b := taken(l, o)
		if len(b) == 0 {
			a.Reserve()
			n, due := a.Grant()
			require.True(t, due, "the sender waits and is told nothing")
			l.Grant(o, n)
			continue
		}
		first := a.Length() == 0
		message, err := a.Add(b[proto.HeaderSize+1:])
		require.NoError(t, err)
		if first && len(got) == 0 {
			a.Discard()
			e, err := proto.ReadEnvelopeHead(a.Head())
			require.NoError(t, err)
			require.Equal(t, "/a", string(e.Path))
		}
		if len(got) == 0 {
			require.LessOrEqual(t, len(a.Head()), proto.PartMax)
		}
		if message != nil {
			got = append(got, message)
		}
		if n, due := a.Grant(); due {
			l.Grant(o, n)
		}
	}
	require.LessOrEqual(t, len(got[0]), proto.PartMax)
	require.Equal(t, refused[proto.HeaderSize:][:len(got[0])], got[0])
	require.Equal(t, accepted[proto.HeaderSize:], got[1], "the next one is whole")
}
