package persistence_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// These are two releases of a basket. The newer one has added a voucher, and a note to each line.
type (
	plainBasket struct {
		Lines []plainLine
		Limit int
	}
	plainLine     struct{ SKU string }
	voucherBasket struct {
		Lines   []notedLine
		Limit   int
		Voucher string
	}
	notedLine struct{ SKU, Note string }

	// keeper stores a command of its state's type, and answers each command with the resulting state.
	keeper[S any] struct {
		persistence.StateEffects[S]
		first S
	}
)

func (k keeper[S]) InitialState() S { return k.first }

func (k keeper[S]) Decide(s S, command any) persistence.Effect[S, S] {
	switch c := command.(type) {
	case S:
		return persistence.Reply(k.Persist(c), actor.Returns[S]{}, c)
	case erase:
		return persistence.Reply(k.Delete(), actor.Returns[S]{}, k.first)
	}
	return persistence.Reply(k.None(), actor.Returns[S]{}, s)
}

// keep runs a release whose state is an S for one command.
func keep[S any](t *testing.T, store *persistence.Memory, first S, command any, opts ...codec.Option) (S, error) {
	sys := testkit.New(t)
	require.NoError(t, codec.Register[S](sys.Registry(), "shop.Basket.v1", opts...))
	ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[any] {
		return persistence.NewState(keeper[S]{first: first}, persistence.Config[S]{ID: id, Journal: store})
	})
	require.NoError(t, err)
	state, err := actor.AskAs[S](t.Context(), ref, command)
	require.NoError(t, sys.Stop(t.Context()))
	return state, err
}

func TestAnOlderReleaseDoesNotGuessWhatAResetMeans(t *testing.T) {
	pen := []notedLine{{"pen", "blue"}}
	spent := voucherBasket{Lines: pen, Voucher: "SPRING"}
	for name, c := range map[string]struct {
		stored, want voucherBasket
		first        plainBasket
		command      any
		isRefused    bool
	}{
		"the zero value":                     {stored: spent, command: plainBasket{}, isRefused: true},
		"the initial state":                  {stored: spent, first: plainBasket{Limit: 9}, command: plainBasket{Limit: 9}, isRefused: true},
		"zero instead of the initial state":  {stored: spent, first: plainBasket{Limit: 9}, command: plainBasket{}, isRefused: true},
		"only the unknown field has a value": {stored: voucherBasket{Voucher: "SPRING"}, command: plainBasket{}, isRefused: true},
		"a deletion":                         {stored: spent, command: erase{}},
		"the unknown field is empty":         {stored: voucherBasket{Limit: 3}, command: plainBasket{}},
		"the unknown field leaves with its line": {
			stored: voucherBasket{Lines: pen}, command: plainBasket{},
		},
		"an edit that removes the last line": {
			stored: spent, command: plainBasket{Lines: []plainLine{}}, want: voucherBasket{Lines: []notedLine{}, Voucher: "SPRING"},
		},
	} {
		for encoding, opts := range map[string][]codec.Option{"msgpack": nil, "JSON": {codec.WithSerializer(codec.JSON{})}} {
			t.Run(name+", "+encoding, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					store, want := persistence.NewMemory(), c.want
					_, err := keep(t, store, voucherBasket{}, c.stored, opts...)
					require.NoError(t, err)

					_, err = keep(t, store, c.first, c.command, opts...)
					if c.isRefused {
						require.ErrorIs(t, err, persistence.ErrUnavailable)
						require.True(t, errclass.Of(err).Blameless(), "a feed repeats the record")
						require.ErrorContains(t, err, "Voucher of shop.Basket.v1; to discard the whole state, return the effect Delete")
						want = c.stored
					} else {
						require.NoError(t, err)
					}
					got, err := keep(t, store, voucherBasket{}, balance{}, opts...)
					require.NoError(t, err)
					require.Equal(t, want, got)
				})
			})
		}
	}
}
