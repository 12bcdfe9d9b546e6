package queue

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

func TestALaneQueuesUpToItsLimitAndKeepsMessagesForTheNextStream(t *testing.T) {
	l := NewLane(proto.LaneOrdinary, 200, nil, nil)
	frame := func(uid uint64, path string) []byte {
		return proto.EndFrame(proto.AppendMessage(nil, testSelf, proto.BareForm, actor.Location{UID: uid, Path: path}, actor.Location{}, 0, "m"), 0)
	}
	require.Equal(t, Result{Status: Queued, Demand: true}, l.Put(frame(0, "/a"), proto.BareForm, 0), "the first asks for a stream")
	require.Equal(t, Result{Status: Queued}, l.Put(frame(7, "/b"), proto.BareForm, 0), "the others don't")
	require.True(t, l.Write(proto.AppendBare(nil, proto.KindGoodbye)))
	l.Put(frame(8, "/c"), proto.BareForm, 0)
	require.Equal(t, Result{}, l.Put(make([]byte, 200), proto.BareForm, 0), "the bound holds")
	require.Equal(t, Result{Status: Stale}, l.Put(frame(0, "/a"), &proto.Form{}, 0), "written for another stream")
	require.Equal(t, uint64(3), l.Position())
	require.Len(t, l.Drop(7), 1)
	messages, size := l.Load()
	require.Equal(t, 2, messages)
	require.Equal(t, l.pending.bytes, size)
	waiting, _ := l.Close()
	require.True(t, waiting, "messages wait for the next stream")
	l.pending.each(func(kind proto.Kind, _ []byte) {
		require.NotEqual(t, proto.KindGoodbye, kind, "it was for the last stream")
	})
	require.Len(t, l.Drop(0), 2)
	require.False(t, l.Idle(), "nothing came meanwhile")
	require.True(t, l.Put(frame(0, "/d"), proto.BareForm, 0).Demand)
	require.True(t, l.Idle(), "something came meanwhile")
}

func TestAsksMayExceedTheLimitOfALaneByAQuarter(t *testing.T) {
	frame := proto.EndFrame(proto.AppendMessage(nil, testSelf, proto.BareForm, actor.Location{Path: "/a"}, actor.Location{}, 0, "m"), 0)
	for title, first := range map[string]Mode{"behind tells": 0, "behind other asks": Ask} {
		l := NewLane(proto.LaneOrdinary, 100*len(frame), nil, nil)
		for range 100 {
			require.Equal(t, Queued, l.Put(frame, proto.BareForm, first).Status, title)
		}
		for range 25 {
			require.Equal(t, Queued, l.Put(frame, proto.BareForm, Ask).Status, title)
		}
		require.Equal(t, Full, l.Put(frame, proto.BareForm, Ask).Status, title)
	}
}

// Waiting messages were encoded with the indexes of one or more name tables. On the next stream they
// must be sent with full names.
func TestTablesEndWithTheirStream(t *testing.T) {
	for seed := range uint64(200) {
		rnd := rand.New(rand.NewPCG(seed, 4))
		l := NewLane(proto.LaneOrdinary, 1<<20, nil, nil)
		o := streamOn(silentConn{})
		l.Open(o, testPeer, &proto.Form{})
		var sent []string
		send := func(n int) {
			to, from := actor.Location{Path: fmt.Sprintf("/user/%d", n)}, actor.Location{Addr: testSelf.Addr, UID: testSelf.UID, Path: "/user/x"}
			f := l.form.Load()
			body := fmt.Sprint(len(sent))
			require.True(t, l.Put(proto.EndFrame(append(proto.AppendMessage(nil, testSelf, f, to, from, 0, "m"), body...), 0), f, 0).Status == Queued)
			sent = append(sent, fmt.Sprintf("%s %s %s", to.Path, from.Path, body))
		}
		for version := range uint64(1 + rnd.IntN(4)) {
			for range rnd.IntN(5) {
				send(rnd.IntN(6))
			}
			if rnd.IntN(4) == 0 {
				for len(l.Take(o)) > 0 {
				}
				sent = nil
			}
			var keys [proto.TableKinds][]string
			for n := range rnd.IntN(6) {
				keys[proto.TableTargets] = append(keys[proto.TableTargets], targetKey(actor.Location{Path: fmt.Sprintf("/user/%d", 5-n)}))
			}
			keys[proto.TableNames] = []string{"m"}
			l.Adopt(o, tableOf(t, version+1, keys))
			l.Adopt(&Stream{}, tableOf(t, 99, keys)) // a table that belongs to another stream
		}
		send(1)
		if seed%2 == 0 {
			waiting, dropped := l.Close()
			require.True(t, waiting)
			require.Empty(t, dropped)
			require.Equal(t, proto.BareForm, l.form.Load())
			send(2)
		} else {
			l.Close()
		}
		l.Open(o, testPeer, &proto.Form{})
		require.Equal(t, proto.KindPosition, proto.Kind(taken(l, o)[proto.HeaderSize]))
		var got []string
		proto.EachFrame(taken(l, o), func(kind proto.Kind, frame []byte) {
			require.Equal(t, proto.KindMessage, kind)
			e, err := proto.ReadEnvelope(frame[proto.HeaderSize+1:])
			require.NoError(t, err)
			got = append(got, fmt.Sprintf("%s %s %s", e.Path, e.From.Path, e.Body))
		})
		require.Equal(t, sent, got, "seed %d", seed)
	}
}

func TestALaneStaysBoundedWithoutItsTable(t *testing.T) {
	l := NewLane(proto.LaneOrdinary, 1000, nil, nil)
	o := streamOn(silentConn{})
	l.Open(o, testPeer, &proto.Form{})
	to := actor.Location{Path: "/user/" + strings.Repeat("x", 300)}
	l.Adopt(o, tableOf(t, 1, [proto.TableKinds][]string{{targetKey(to)}}))
	f := l.form.Load()
	n := 0
	for l.Put(proto.EndFrame(proto.AppendMessage(nil, testSelf, f, to, actor.Location{}, 0, "m"), 0), f, 0).Status == Queued {
		n++
	}
	_, dropped := l.Close()
	require.LessOrEqual(t, l.pending.bytes, 2000)
	require.Equal(t, n, len(dropped)+int(l.pending.messages), "messages that aren't kept are returned")
	require.NotEmpty(t, dropped)
}

// A message with a trace that has waited for a stream is sent in a form that the other node can read,
// with or without compression.
func TestWaitingMessagesFitTheirReader(t *testing.T) {
	text := strings.Repeat("text", 1000)
	for title, can := range map[string]proto.Capabilities{
		"everything":     {Features: proto.FeatureS2},
		"no compression": {},
	} {
		t.Run(title, func(t *testing.T) {
			f := &proto.Form{S2: 10}
			b := proto.AppendExtras(proto.AppendMessage(nil, testSelf, f, actor.Location{Path: "/p"}, actor.Location{}, 0, "m"), testTrace, 0)
			at := len(b)
			b, _ = f.Compress(append(b, text...), at, nil, nil)
			l, large := NewLane(proto.LaneOrdinary, 1<<20, nil, nil), NewLarge(1<<20, 0, nil)
			require.True(t, l.Put(proto.EndFrame(b, 0), l.Form(), 0).Status == Queued)
			require.True(t, large.Put(append([]byte(nil), b...), 0).Status == Queued)
			o := streamOn(silentConn{})
			peer := testPeer
			peer.Capabilities = can
			peer.Capabilities.LargeMax = 1 << 20
			dropped, outsize := l.Open(o, peer, &proto.Form{})
			require.Empty(t, dropped)
			require.Empty(t, outsize)
			taken(l, o)
			check := func(frame []byte) {
				e, err := proto.ReadEnvelope(frame[1:])
				require.NoError(t, err)
				require.Equal(t, text, string(e.Body))
				require.Equal(t, testTrace, string(e.Trace))
				if can.Features&proto.FeatureS2 == 0 {
					require.Zero(t, frame[1]&proto.BodyS2)
				}
			}
			check(taken(l, o)[proto.HeaderSize:])
			_, outsize = large.Open(o, peer, nil)
			require.Empty(t, outsize)
			check(large.waiting[0].frame[proto.HeaderSize:])
		})
	}
}
