package remote_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// kept is a message whose decoder keeps its input, although the manual forbids that.
type kept struct {
	b         []byte
	encodings *atomic.Int64 // counts the calls of AppendWire; may be nil
}

func (k kept) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	if k.encodings != nil {
		k.encodings.Add(1)
	}
	return append(b, k.b...), nil
}

func (k *kept) DecodeWire(_ codec.Scope, b []byte) error {
	k.b = b
	return nil
}

// payloads has one field that the codec copies, and one that keeps its input.
type payloads struct {
	Plain []byte
	Kept  kept
}

func registerPayloads(t testing.TB, nodes ...*node) {
	for _, n := range nodes {
		require.NoError(t, codec.Register[kept](n.sys.Registry(), "kept", codec.MaxSize(8<<20)))
		require.NoError(t, codec.Register[payloads](n.sys.Registry(), "payloads", codec.MaxSize(8<<20)))
	}
}

// payload returns random bytes. If compressible is set, the second half is zero.
func payload(seed, size int, compressible bool) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(seed)}).Read(b)
	if compressible {
		clear(b[size/2:])
	}
	return b
}

func TestAReceivedPayloadIsNotChangedByLaterMessages(t *testing.T) {
	pair(t, func(t *testing.T, _ *memnet.Network, a, b *node) {
		registerPayloads(t, a, b)
		there := b.inbox("there")
		ref := a.sys.RefOf(there.pid.Location())
		for range 5000 { // enough for a name table, so that large messages need another header
			ref.Tell(ping{1})
		}
		for range 5000 {
			there.next()
		}
		var sent, got [][]byte
		for _, c := range []struct {
			size         int
			compressible bool
		}{{4 << 10, true}, {140 << 10, false}, {140 << 10, true}, {400 << 10, false}, {1100 << 10, true}} {
			for range 2 {
				data := payload(len(sent), c.size, c.compressible)
				ref.Tell(kept{b: data})
				ref.Tell(payloads{data, kept{b: data}})
				first, second := there.next().(kept), there.next().(payloads)
				sent, got = append(sent, data, data, data), append(got, first.b, second.Plain, second.Kept.b)
			}
		}
		for i := range sent {
			require.True(t, bytes.Equal(sent[i], got[i]), "payload %d", i)
		}
	})
}

func TestADeadLetterIsNotChangedByLaterMessages(t *testing.T) {
	net := memnet.New()
	a, b := start(t, memConfig(net, "a:1")), start(t, memConfig(net, "b:1"))
	registerPayloads(t, a, b)
	letters, there := testkit.NewEventProbe[actor.DeadLetter](t, b.sys), b.inbox("there")
	former := there.pid.Location()
	former.UID++ // b refuses this message before it resolves its type
	data := payload(0, 400<<10, false)
	a.sys.RefOf(former).Tell(kept{b: data})
	letter := testkit.ExpectAs[actor.DeadLetter](letters)
	for seed := 1; seed < 4; seed++ {
		a.sys.RefOf(there.pid.Location()).Tell(kept{b: payload(seed, len(data), false)})
		there.next()
	}
	require.True(t, bytes.Equal(data, letter.Message.(kept).b))
}

func TestALargeMessageIsEncodedOnce(t *testing.T) {
	pair(t, func(t *testing.T, _ *memnet.Network, a, b *node) {
		registerPayloads(t, a, b)
		there := b.inbox("there")
		ref := a.sys.RefOf(there.pid.Location())
		ref.Tell(ping{1})
		there.next()
		for _, compressible := range []bool{false, true} {
			msg := kept{payload(0, 600<<10, compressible), new(atomic.Int64)}
			ref.Tell(msg)
			require.True(t, bytes.Equal(msg.b, there.next().(kept).b))
			require.EqualValues(t, 1, msg.encodings.Load())
		}
	})
}

// BenchmarkPayload measures asks that carry a payload, one after the other.
func BenchmarkPayload(b *testing.B) {
	one, two := start(b, remote.Config{}), start(b, remote.Config{})
	registerPayloads(b, one, two)
	pid, err := two.sys.Spawn("", func() actor.Actor { return actor.Func(func(ctx *actor.Context) { ctx.Reply(true) }) })
	require.NoError(b, err)
	ref := one.sys.RefOf(pid.Location())
	for _, size := range []int{16_000, 256_000, 900_000, 3_500_000} {
		for _, compressible := range []bool{false, true} {
			var msg any = payloads{Plain: payload(0, size, compressible)}
			b.Run(fmt.Sprintf("bytes=%d/compressible=%t", size, compressible), func(b *testing.B) {
				b.SetBytes(int64(size))
				b.ReportAllocs()
				for b.Loop() {
					_, err := actor.AskAs[bool](b.Context(), ref, msg)
					require.NoError(b, err)
				}
			})
		}
	}
}
