package remote_test

import (
	"context"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// quitter has a decoder that ends its goroutine.
type quitter struct{ Size int }

func (q quitter) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return append(b, make([]byte, q.Size)...), nil
}

func (*quitter) DecodeWire(codec.Scope, []byte) error {
	runtime.Goexit()
	return nil
}

func TestADecoderThatEndsItsGoroutineFailsOnlyItsMessage(t *testing.T) {
	net := memnet.New()
	for title, config := range map[string]func(addr string) remote.Config{
		"TCP":    func(string) remote.Config { return remote.Config{} },
		"memory": func(addr string) remote.Config { return memConfig(net, addr) },
	} {
		t.Run(title, func(t *testing.T) {
			start := func(addr string) *node {
				reg := registry(t)
				require.NoError(t, codec.Register[quitter](reg, "quitter"))
				return startOn(t, actor.Config{Registry: reg}, config(addr))
			}
			a, b := start("a:1"), start("b:1")
			var heard []int
			_, err := b.sys.Spawn("ear", func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) {
					if n, ok := ctx.Message().(int); ok {
						heard = append(heard, n)
					} else {
						ctx.Reply("done")
					}
				})
			})
			require.NoError(t, err)
			ear := a.sys.RefAt(b.sys.Addr(), "/user/ear")
			ask := func(msg any) error {
				ctx, cancel := context.WithTimeout(t.Context(), wait)
				defer cancel()
				_, err := actor.AskAs[string](ctx, ear, msg)
				return err
			}

			var sent []int
			for n := range 40 { // some frames lie within one read, and others span several
				ear.Tell(quitter{Size: n * n * n})
				ear.Tell(n)
				sent = append(sent, n)
			}
			require.NoError(t, ask("small"))
			require.Equal(t, sent, heard)

			const inParts = 1 << 20
			for _, size := range []int{1, inParts, inParts} {
				require.ErrorContains(t, ask(quitter{Size: size}), "runtime.Goexit")
			}
			require.NoError(t, ask(blob{B: make([]byte, inParts)}))
			require.EqualValues(t, 43, b.rem.Stats().Undecodable)
		})
	}
}
