package service_test

import (
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

// BenchmarkShardedAsk asks a running entity on a node of [troupe.Run], and on a node that was assembled from
// the packages cluster and sharding.
func BenchmarkShardedAsk(b *testing.B) {
	newEntity := func(*sharding.Entity) actor.Receiver[Where] { return locator{} }
	ask := func(b *testing.B, entities *sharding.Sharding[Where]) {
		_, err := actor.Ask(b.Context(), entities.Ref("ada"), Where{})
		require.NoError(b, err)
		b.ReportAllocs()
		for b.Loop() {
			if _, err := actor.Ask(b.Context(), entities.Ref("ada"), Where{}); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.Run("troupe", func(b *testing.B) {
		var entities *troupe.Entities[Where]
		_, stop, ended := launch(b, troupe.Options{Args: anywhere()}, func(n *troupe.Node) (err error) {
			if err := n.Register(namedWhere()); err != nil {
				return err
			}
			entities, err = troupe.Sharded(n, "locator", newEntity)
			return err
		})
		ask(b, entities)
		stop()
		require.NoError(b, <-ended)
	})
	b.Run("sharding", func(b *testing.B) {
		cl, err := cluster.Start(b.Context(), testkit.New(b, actor.Config{Logger: zerolog.Nop()}), cluster.Config{Listen: "127.0.0.1:0"})
		require.NoError(b, err)
		require.NoError(b, namedWhere()(cl.System().Registry()))
		entities, err := sharding.Start(cl, sharding.Config[Where]{Name: "locator", New: newEntity})
		require.NoError(b, err)
		ask(b, entities)
	})
}
