package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	runtime "github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/sharding"
)

// warmCart is a cart whose state can be backed up.
type warmCart struct{ cart }

func (c *warmCart) WarmState() handoff.State { return handoff.Of(&c.items) }

func TestShardBackupsShowsTheHolderOrWhyThereIsNone(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		start := func(node int) *sharding.Sharding[add] {
			rooms, err := sharding.Start(s.nodes[node], sharding.Config[add]{
				Name: "room", Shards: 1, Backups: 1, New: func(*sharding.Entity) runtime.Receiver[add] { return &warmCart{} },
			})
			require.NoError(t, err)
			return rooms
		}
		rooms := start(0)
		_, err := runtime.Ask(context.Background(), rooms.Ref("lobby"), add{})
		require.NoError(t, err)
		require.Equal(t, "NODE           SHARDS  COPY\n10.0.0.1:2551  0       none: no other host\n", enter(s.managements, "troupe shard backups room"))

		start(1)
		time.Sleep(10 * time.Second) // virtual time, in which the hosts find each other
		require.Equal(t, "NODE           SHARDS  COPY\n10.0.0.1:2551  0       on 10.0.0.2:2551\n", enter(s.managements, "troupe shard backups room"))

		require.Contains(t, enter(s.managements, "troupe shard backups cart"), "none: the type has no backups (sharding.backups)\n")
		s.cutOff("10.0.0.3:2551")
		require.Contains(t, enter(s.managements, "troupe shard backups cart"), "unknown: the node didn't answer\n")
	})
}
