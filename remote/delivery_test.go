package remote

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// A peer that sends many different names can't evict the names that are in use.
func TestNamesForgetTheLeastUsed(t *testing.T) {
	var n names[int]
	_, ok := n.find([]byte("used"))
	require.False(t, ok)
	n.add([]byte("used"), 1)
	n.add([]byte("unused"), 2)
	for k := range 10 * namesMax {
		n.add(fmt.Append(nil, k), k)
		value, ok := n.find([]byte("used"))
		require.True(t, ok)
		require.Equal(t, 1, value)
	}
	_, ok = n.find([]byte("unused"))
	require.False(t, ok)
	require.Equal(t, namesMax, n.byHash.Len())
}

// A message for an actor of a dead process may reach the next process at its address. There, an
// actor of the same name is another actor.
func TestAMessageForTheFormerProcessIsRefused(t *testing.T) {
	r := guarded(t, Config{})
	for uid, want := range map[uint64]error{0: nil, r.self.UID: nil, r.self.UID + 1: errIncarnation} {
		d := &delivery{node: r.node, who: testPeer, class: Member, scope: r.node.scopeFor(Member)}
		frame := proto.AppendMessage(nil, testPeer, proto.BareForm, actor.Location{UID: uid, Path: "/user/x"}, actor.Location{}, 0, "string")
		var m proto.Message
		require.NoError(t, m.Read(frame[proto.HeaderSize+1:]))
		_, err := d.receiver(&m)
		if want == nil {
			require.NoError(t, err)
			continue
		}
		var refused *rejection
		require.ErrorAs(t, err, &refused)
		require.Equal(t, rejection{reason: actor.DropRefused, cause: want, uid: uid}, *refused)
	}
}

func TestAPeerCanOnlyTakeTheTableThatWasOffered(t *testing.T) {
	r := guarded(t, Config{})
	x := indexes{tally: proto.NewTally(proto.TableMax), next: &indexTable{names: proto.NewNameTable(3, [proto.TableKinds][]string{})}}
	require.ErrorIs(t, x.taken(r.node, testPeer, 2), proto.ErrMalformed)
	require.ErrorIs(t, x.taken(r.node, testPeer, 4), proto.ErrMalformed)
	require.NoError(t, x.taken(r.node, testPeer, 3))
	require.ErrorIs(t, x.taken(r.node, testPeer, 3), proto.ErrMalformed, "nothing is offered any more")
}

// BenchmarkDelivery measures the delivery of a message from its frame to the mailbox.
func BenchmarkDelivery(b *testing.B) {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet, Registry: codec.NewRegistry()})
	require.NoError(b, err)
	defer func() { require.NoError(b, sys.Stop(context.Background())) }()
	r, err := startEndpoint(sys, Config{Listen: "127.0.0.1:1", Transport: noWire{}})
	require.NoError(b, err)
	_, err = sys.Spawn("sink", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
	require.NoError(b, err)
	who := proto.Identity{System: "test", Addr: "x:1", UID: 77, FrameMax: 1 << 20}
	to, from := actor.Location{Path: "/user/sink"}, actor.Location{System: "test", Addr: "x:1", UID: 77, Path: "/user/me", ID: 5}
	keys := [proto.TableKinds][]string{{string(proto.AppendTargetKey(nil, to))}, {string(proto.AppendSenderKey(nil, who, from))}, {"string"}}
	_, body, err := sys.Registry().Encode(sys.Scope(), nil, "hello there")
	require.NoError(b, err)
	indexed := &proto.Form{Table: proto.NewNameTable(1, keys)}
	for _, c := range []struct {
		title string
		frame []byte
	}{
		{"by index", proto.AppendMessage(nil, who, indexed, to, from, 0, "string")},
		{"from an ask", proto.AppendMessage(nil, who, indexed, to, actor.Location{}, 1<<63+12345, "string")},
		{"by name", proto.AppendMessage(nil, who, proto.BareForm, to, from, 0, "string")},
	} {
		b.Run(c.title, func(b *testing.B) {
			p, _ := r.peer("x:1", Member)
			d := &delivery{node: r.node, peer: p, who: who, lane: proto.LaneOrdinary, scope: r.node.scopeFor(Member)}
			d.indexes.tally = proto.NewTally(proto.TableMax)
			d.indexes.next = &indexTable{names: proto.NewNameTable(1, keys)}
			require.NoError(b, d.indexes.taken(r.node, who, 1))
			d.indexes.next = &indexTable{} // no other table is offered
			message := append(c.frame, body...)[proto.HeaderSize+1:]
			b.ReportAllocs()
			for b.Loop() {
				if err := d.message(message); err != nil {
					b.Fatal(err)
				}
			}
			d.flushBatch()
		})
	}
}

// uncopied is a message whose decoder allocates nothing.
type uncopied struct{}

func (uncopied) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }
func (*uncopied) DecodeWire(codec.Scope, []byte) error              { return nil }

// A member's payload is copied for a decoder of the application, because its buffer is recycled. A
// client must not be able to cause more than the one buffer into which its body is decompressed.
func TestAClientsPayloadIsNotCopiedForItsDecoder(t *testing.T) {
	const size = 1 << 20
	r := guarded(t, Config{})
	r.cfg.Access.Exported = []string{"/user/api"}
	require.NoError(t, codec.Register[uncopied](r.sys.Registry(), "uncopied"))
	who := testPeer
	who.Capabilities.Features = proto.FeatureS2
	d := &delivery{node: r.node, peer: &peer{}, who: who, class: Client, scope: r.scopeFor(Client)}
	body := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body[:size/10])
	for _, path := range []string{"/user/api", "/user/private"} { // the second is decoded for a dead letter
		for form, buffers := range map[proto.Form]int{{}: 0, {S2: 1}: 1} {
			header := proto.AppendMessage(nil, who, &form, actor.Location{Path: path}, actor.Location{}, 0, "uncopied")
			frame, _ := form.Compress(append(header, body...), len(header), nil, nil)
			runtime.GC() // twice, to empty the pools
			runtime.GC()
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			require.NoError(t, d.message(frame[proto.HeaderSize+1:]))
			runtime.ReadMemStats(&after)
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(buffers*size+size/2), "%s, %+v", path, form)
		}
	}
	require.EqualValues(t, 2, d.delivered)
}
