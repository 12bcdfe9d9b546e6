package queue

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// A message that was small enough when it was encoded may be too large for the peer's next incarnation,
// which may not support compression or may accept only smaller frames. Such a message must not be
// written to the new stream, because the peer would close it.
func TestWaitingMessagesFitTheNextIncarnation(t *testing.T) {
	const small, big = 3 << 10, 1 << 20
	able := proto.Capabilities{Version: proto.Version, Features: proto.FeatureS2, LargeMax: 64 << 20}
	unable := able
	unable.Features &^= proto.FeatureS2
	for title, c := range map[string]struct {
		next    proto.Identity
		outsize int
	}{
		"the same again":                 {proto.Identity{FrameMax: proto.FrameMaxDefault, Capabilities: able}, 0},
		"no s2":                          {proto.Identity{FrameMax: proto.FrameMaxDefault, Capabilities: unable}, 1},
		"no s2, but frames that hold it": {proto.Identity{FrameMax: 2 * big, Capabilities: unable}, 0},
		"smaller frames":                 {proto.Identity{FrameMax: proto.SmallFrameMax, Capabilities: able}, 1},
		"one that doesn't say":           {proto.Identity{Capabilities: unable}, 0},
	} {
		t.Run(title, func(t *testing.T) {
			l := NewLane(proto.LaneOrdinary, 4<<20, nil, nil)
			first, second := streamOn(silentConn{}), streamOn(silentConn{})
			f := &proto.Form{S2: 1 << 10}
			l.Open(first, proto.Identity{FrameMax: proto.FrameMaxDefault, Capabilities: able}, f)
			write := func(body []byte) {
				b := proto.AppendMessage(nil, testSelf, f, actor.Location{Path: "/a"}, actor.Location{}, 0, "m")
				b, _ = f.Compress(append(b, body...), len(b), nil, nil)
				require.Less(t, len(b), proto.FrameMaxDefault, "it was small enough")
				require.True(t, l.Put(proto.EndFrame(b, 0), f, 0).Status == Queued)
			}
			noise := make([]byte, 20<<10) // incompressible data
			rnd := rand.New(rand.NewPCG(1, 2))
			for k := range noise {
				noise[k] = byte(rnd.Uint32())
			}
			write(make([]byte, small))
			write(append(make([]byte, big), noise...))
			write(make([]byte, small))
			l.Close()
			next := &proto.Form{}
			dropped, outsize := l.Open(second, c.next, next)
			require.Empty(t, dropped)
			require.Len(t, outsize, c.outsize)
			for _, b := range outsize {
				e, err := proto.ReadEnvelope(b[1:])
				require.NoError(t, err)
				require.Len(t, e.Body, big+len(noise), "it is whole")
			}
			messages, _ := l.Load()
			require.Equal(t, 3-c.outsize, messages)
			at, n := uint64(0), 0
			proto.EachFrame(taken(l, second), func(kind proto.Kind, frame []byte) {
				require.Equal(t, proto.KindPosition, kind)
				at, _ = proto.ReadNumber(frame[proto.HeaderSize+1:])
			})
			proto.EachFrame(taken(l, second), func(_ proto.Kind, frame []byte) {
				n++
				if c.next.FrameMax > 0 {
					require.LessOrEqual(t, len(frame)-proto.HeaderSize, c.next.FrameMax)
				}
			})
			require.Equal(t, 3-c.outsize, n)
			require.EqualValues(t, 3, at+uint64(n), "system messages don't wait for messages that aren't sent here")
		})
	}
}
