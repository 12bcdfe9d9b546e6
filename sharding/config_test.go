package sharding

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/sharding/passivation"
)

func TestSettingsHaveEveryFieldOfTheConfigButTheFactory(t *testing.T) {
	cfg := Config[string]{
		Name: "cart", Role: "shop", Shards: 1, ProxyOnly: true, PassivateAfter: 1, EntitiesMax: 1, Passivation: passivation.LRU{},
		ShardOf: func(string) int { return 0 }, BufferMax: 1, HandOffTimeout: 1, Backoff: actor.Backoff{Min: 1}, Options: []actor.SpawnOption{},
		Placement: LeastShards{}, Weight: 1, RebalanceEvery: 1, RemovalMargin: 1, Remember: struct{ EntityStore }{}, Leases: struct{ lease.Store }{},
		WorkMax: 1, LingerTimeout: 1, WholeShards: true, SplitShards: true, LeaseFailover: true, LeasePerShard: true, RetryEvery: 1,
		Backups: 1, BackupEvery: 1, AnswerBeforeBackup: true, Save: In[string](nil),
	}
	for field, value := range reflect.ValueOf(*cfg.settings()).Fields() {
		require.Equal(t, field.Name == "New", value.IsZero(), field.Name)
	}
}
