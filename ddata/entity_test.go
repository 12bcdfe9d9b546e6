package ddata_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/replicated"
	"github.com/troupe-go/troupe/testkit"
)

type (
	// Articles is the state of a cart.
	Articles = ddata.ORSet[string]
	// Change puts an article into a cart, or takes it out. The answer is what is in it then.
	Change struct {
		actor.Returns[Articles]
		In, Out string
	}
	// Cart is a cart with a replica in each data centre.
	Cart struct{ ddata.Entity[Articles] }
)

// Decide stores what a command changes.
func (c Cart) Decide(cart Articles, command any) persistence.Effect[Articles, ddata.Change] {
	m, ok := command.(Change)
	if !ok {
		return c.Unhandled()
	}
	effect := c.Update(cart, func(a Articles) Articles {
		if m.In != "" {
			a = a.Add(m.In)
		}
		return a.Remove(m.Out)
	})
	return persistence.ReplyWith(effect, m, func(a Articles) Articles { return a })
}

// startCart starts a replica that keeps its events in a store of its own.
func startCart(sys *actor.System, replica, other string, store *persistence.Memory) (actor.Ref[any], error) {
	return actor.SpawnTyped(sys, replica, func() actor.Receiver[any] {
		return replicated.New(Cart{ddata.NewEntity[Articles](sys, replica)}, replicated.Config[Articles, any]{
			Replica: replica, Others: []string{other},
			Ref: func(replica string) actor.Ref[any] { return actor.Narrow[any](sys.RefAt("", "/user/"+replica)) },
			Store: persistence.Config[replicated.State[Articles]]{
				ID: "cart/ada@" + replica, Journal: store, Snapshots: store, SnapshotEvery: 3,
			},
		})
	})
}

func registerCart(reg *codec.Registry) error {
	if err := replicated.Register(reg); err != nil {
		return err
	}
	if err := ddata.Register(reg); err != nil {
		return err
	}
	return codec.Register[replicated.State[Articles]](reg, "shop.CartState.v1")
}

// A cart in two data centres is a set that the library merges.
func ExampleEntity() {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()
	if err := registerCart(sys.Registry()); err != nil {
		fmt.Println(err)
		return
	}
	eu, err := startCart(sys, "eu", "us", persistence.NewMemory())
	if err == nil {
		_, err = actor.Ask(ctx, eu, Change{In: "pen"})
	}
	if err != nil {
		fmt.Println(err)
		return
	}
	us, err := startCart(sys, "us", "eu", persistence.NewMemory())
	for err == nil {
		var cart Articles
		cart, err = actor.Ask(ctx, us, Change{In: "ink"})
		if cart.Len() == 2 {
			fmt.Println(slices.Collect(cart.All()))
			break
		}
	}
	fmt.Println(err)
	// Output:
	// [ink pen]
	// <nil>
}

// Two replicas change the same cart while they can't reach each other, and restart from their
// snapshots. Then they agree, and an addition wins against a removal.
func TestReplicasOfDataMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		require.NoError(t, registerCart(sys.Registry()))
		stores := map[string]*persistence.Memory{"eu": persistence.NewMemory(), "us": persistence.NewMemory()}
		refs := map[string]actor.Ref[any]{}
		start := func(name, other string) {
			ref, err := startCart(sys, name, other, stores[name])
			require.NoError(t, err)
			refs[name] = ref
		}
		stop := func(name string) { require.NoError(t, actor.GracefulStop(t.Context(), refs[name])) }
		change := func(name string, c Change) []string {
			cart, err := actor.Ask(t.Context(), refs[name], c)
			require.NoError(t, err)
			return slices.Collect(cart.All())
		}
		start("eu", "us")
		require.Equal(t, []string{"pen"}, change("eu", Change{In: "pen"}))
		start("us", "eu")
		time.Sleep(time.Minute)
		require.Equal(t, []string{"pen"}, change("us", Change{}), "it has asked for what it missed")

		stop("us")
		for i := range 5 {
			change("eu", Change{In: fmt.Sprint("eu", i)})
		}
		change("eu", Change{In: "pen"}) // adds it again, concurrently with its removal in the other replica
		stop("eu")
		start("us", "eu")
		for i := range 5 {
			change("us", Change{In: fmt.Sprint("us", i)})
		}
		require.Equal(t, []string{"us0", "us1", "us2", "us3"}, change("us", Change{Out: "us4"})[1:])
		require.NotContains(t, change("us", Change{Out: "pen"}), "pen")
		start("eu", "us")
		time.Sleep(time.Minute)

		want := []string{"eu0", "eu1", "eu2", "eu3", "eu4", "pen", "us0", "us1", "us2", "us3"}
		require.Equal(t, want, change("eu", Change{}))
		require.Equal(t, want, change("us", Change{}))
		highest, err := stores["eu"].HighestSeq(t.Context(), "cart/ada@eu")
		require.NoError(t, err)
		change("eu", Change{Out: "nothing"})
		again, err := stores["eu"].HighestSeq(t.Context(), "cart/ada@eu")
		require.NoError(t, err)
		require.Equal(t, highest, again, "what changes nothing isn't stored")
		require.NoError(t, sys.Stop(t.Context()))
	})
}

// Values of every type can be sent and stored.
func TestValuesKeepTheirContentThroughEncodingAndDecoding(t *testing.T) {
	reg := codec.NewRegistry()
	travel(t, reg, ddata.ORSet[string]{}.Add("a", "b").Remove("a"), func(s ddata.ORSet[string]) any { return slices.Collect(s.All()) })
	travel(t, reg, ddata.GSet[int]{}.Add(1, 2), func(s ddata.GSet[int]) any { return slices.Collect(s.All()) })
	travel(t, reg, ddata.Flag{}.On(), func(f ddata.Flag) any { return f.IsOn() })
	travel(t, reg, ddata.PNCounter{}.Add(-7), func(c ddata.PNCounter) any { return c.Value() })
	travel(t, reg, ddata.GCounter{}.Add(7), func(c ddata.GCounter) any { return c.Value() })
	travel(t, reg, ddata.LWWRegister[string]{}.Set("x"), func(r ddata.LWWRegister[string]) any { v, _ := r.Get(); return v })
	travel(t, reg, ddata.LWWMap[string, int]{}.Put("x", 3), func(m ddata.LWWMap[string, int]) any { v, _ := m.Get("x"); return v })
	travel(t, reg, ddata.PNCounterMap[string]{}.Add("x", 3), func(m ddata.PNCounterMap[string]) any { return m.Get("x") })
	travel(t, reg, ddata.ORMultiMap[string, int]{}.Add("x", 3, 4), func(m ddata.ORMultiMap[string, int]) any { return slices.Collect(m.Get("x")) })
	travel(t, reg, ddata.ORMap[string, ddata.Flag]{}.Update("x", ddata.Flag.On), func(m ddata.ORMap[string, ddata.Flag]) any { return m.Get("x").IsOn() })
	travel(t, reg, ddata.PNCounter{}, func(c ddata.PNCounter) any { return c.Value() })
}

// travel encodes and decodes a value, and compares what can be read of it.
func travel[T any](t *testing.T, reg *codec.Registry, value T, read func(T) any) {
	t.Helper()
	_ = codec.Register[T](reg, fmt.Sprintf("%T", value)) // once for each type
	name, payload, err := reg.Encode(codec.Scope{Registry: reg}, nil, value)
	require.NoError(t, err)
	got, err := reg.Decode(codec.Scope{Registry: reg}, name, payload)
	require.NoError(t, err)
	require.Equal(t, read(value), read(got.(T)))
	if len(payload) > 0 {
		payload[0] ^= 7
		_, err = reg.Decode(codec.Scope{Registry: reg}, name, payload)
		require.Error(t, err, "a value of another type")
	}
}
