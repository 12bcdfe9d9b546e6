package main

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	runtime "github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// subscribe starts remembered entities on all nodes. Their store lacks one entity, and lists one that
// it shouldn't.
func (s *shop) subscribe() {
	s.t.Helper()
	journal := persistence.NewMemory()
	var all []*sharding.Sharding[add]
	for _, cl := range slices.Backward(s.nodes) { // the coordinator's node last, so that all get shards
		subscriptions, err := sharding.Start(cl, sharding.Config[add]{
			Name: "subscription", Shards: 3, Remember: remember.New(journal),
			New: func(*sharding.Entity) runtime.Receiver[add] { return &cart{} },
		})
		require.NoError(s.t, err)
		all = append(all, subscriptions)
	}
	for _, id := range []string{"ada", "bert", "cleo", "dora", "emil"} {
		_, err := runtime.Ask(context.Background(), all[0].Ref(id), add{})
		require.NoError(s.t, err)
	}
	for _, on := range all {
		for _, shard := range on.Shards() {
			if shard.Shard == on.ShardOf("ada") {
				at := sharding.ShardID{Sharding: on.Name(), Shard: shard.Shard}
				require.NoError(s.t, remember.New(journal).Update(context.Background(), at, shard.Epoch, []string{"zoe"}, []string{"ada"}))
			}
		}
	}
}

func TestShardVerifyExplainsWhyANodeCannotVerify(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.subscribe()
		ask := func(line string) string { return enter(s.managements, "troupe shard verify "+line) }
		require.Contains(t, ask("cart"), "cart remembers no entities: only the program can turn that on, with Remember in the type's sharding configuration\nexit status 1\n")
		require.Contains(t, ask("subscription -member 10.0.0.9:2551"), "10.0.0.9:2551 hosts no shards of subscription\nexit status 1\n")
		require.Contains(t, ask("subscription -json"), `"surplus": {`)
		one := ask("subscription -member 10.0.0.2:2551 -o name")
		require.Contains(t, one, "10.0.0.2:2551\n")
		require.NotContains(t, one, "10.0.0.1:2551\n")
		s.cutOff("10.0.0.3:2551")
		require.Contains(t, ask("subscription"), "10.0.0.3:2551 can't be reached\n")
	})
}
