package ddata_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
)

// alone starts the data on a node without peers.
func alone(b *testing.B) *ddata.Data {
	ctx, quiet := context.Background(), zerolog.Nop()
	sys, err := actor.NewSystem("bench", actor.Config{Logger: &quiet})
	require.NoError(b, err)
	b.Cleanup(func() { _ = sys.Stop(ctx) })
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"})
	require.NoError(b, err)
	data, err := ddata.Start(cl, ddata.Config{})
	require.NoError(b, err)
	return data
}

// BenchmarkUpdate changes a counter.
func BenchmarkUpdate(b *testing.B) {
	ctx, data := context.Background(), alone(b)
	key, err := ddata.Use[ddata.PNCounter](data, "visits")
	require.NoError(b, err)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := key.Update(ctx, ddata.Local, func(c ddata.PNCounter) ddata.PNCounter { return c.Add(1) }); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkGet reads a counter.
func BenchmarkGet(b *testing.B) {
	ctx := context.Background()
	key, err := ddata.Use[ddata.PNCounter](alone(b), "visits")
	require.NoError(b, err)
	_, err = key.Update(ctx, ddata.Local, func(c ddata.PNCounter) ddata.PNCounter { return c.Add(1) })
	require.NoError(b, err)
	b.ReportAllocs()
	for b.Loop() {
		if c, err := key.Get(ctx, ddata.Local); err != nil || c.Value() != 1 {
			b.Fatal(c, err)
		}
	}
}

// BenchmarkManyElementsAtOnce adds elements to a set in one update, and removes them in another.
func BenchmarkManyElementsAtOnce(b *testing.B) {
	type set = ddata.ORSet[int]
	for _, n := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			key, err := ddata.Use[set](alone(b), "set")
			require.NoError(b, err)
			elements := rand.New(rand.NewPCG(1, 2)).Perm(n)
			b.ReportAllocs()
			for b.Loop() {
				for _, change := range []func(set, ...int) set{set.Add, set.Remove} {
					_, err := key.Update(context.Background(), ddata.Local, func(s set) set { return change(s, elements...) })
					require.NoError(b, err)
				}
			}
		})
	}
}
