package projection_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit"
)

func TestReadersGetPayloadsWithoutTheMark(t *testing.T) {
	for want, opts := range map[string][]codec.Option{
		`{"Article":"pen"}`: {codec.WithSerializer(codec.JSON{})}, "\x81\xa7Article\xa3pen": nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			sys, journal := testkit.New(t), persistence.NewMemory()
			require.NoError(t, codec.Register[Added](sys.Registry(), "shop.Added.v1", opts...))
			cart := testkit.Must(actor.SpawnTyped(sys, "cart", func() actor.Receiver[Add] {
				return persistence.New(Cart{}, persistence.Config[int]{ID: "cart/ada", Journal: journal})
			}))
			testkit.Must(actor.Ask(t.Context(), cart, Add{Article: "pen"}))

			payloads := make(chan string, 6)
			handle := func(_ context.Context, events []projection.Event) error {
				for _, e := range events {
					payloads <- string(e.Payload)
				}
				return nil
			}
			for _, name := range []string{"export", "audit"} { // once they have caught up, they share the journal's tail
				testkit.Must(actor.SpawnTyped(sys, name, func() actor.Receiver[projection.Command] {
					return projection.New(projection.Config{Name: name, Journal: journal, Target: projection.AtLeastOnce(&projection.Memory{}, handle)})
				}))
			}
			for range 2 {
				time.Sleep(time.Second)
				testkit.Must(actor.Ask(t.Context(), cart, Add{Article: "pen"}))
			}
			for range cap(payloads) {
				require.Equal(t, want, <-payloads)
			}
			for e, err := range persistence.Follow(t.Context(), sys, journal, persistence.Filter{}, persistence.Offset{}) {
				require.NoError(t, err)
				require.Equal(t, want, string(e.Payload))
				if e.Seq == 3 {
					break
				}
			}
			for e, err := range journal.Replay(t.Context(), "cart/ada", 1, 3) {
				require.NoError(t, err)
				require.NotEqual(t, want, string(e.Payload), "the journal keeps the mark")
			}
		})
	}
}
