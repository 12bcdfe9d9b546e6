package doctor

import (
	"fmt"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
)

// stuckShards tracks the shards that could not be stopped, for as long as any of their entities is
// still blocked in the same message.
type stuckShards struct {
	sys *actor.System
	mu  sync.Mutex
	all []stuckShard
}

type stuckShard struct {
	sharding string
	shard    int
	entities []suspect
}

func (s *stuckShards) Deliver(event any, _ actor.PID) error {
	e, ok := event.(sharding.ShardStuck)
	if !ok {
		return nil
	}
	stuck := stuckShard{sharding: e.Sharding, shard: e.Shard}
	entities, err := s.sys.Select(fmt.Sprintf("/system/sharding-%s/%d:*/*", e.Sharding, e.Shard))
	if err != nil {
		return err
	}
	for _, pid := range entities.Matches() {
		if info, _ := s.sys.Info(pid); info.Busy && len(stuck.entities) < maxSuspects {
			stuck.entities = append(stuck.entities, suspect{actor: pid, processed: info.Processed})
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(slices.DeleteFunc(s.all, func(o stuckShard) bool { return o.sharding == e.Sharding && o.shard == e.Shard }), stuck)
	return nil
}

// count returns, for each entity type, the number of stuck shards that still have a blocked entity.
// It stops tracking the other shards.
func (s *stuckShards) count() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	byType := map[string]int{}
	s.all = slices.DeleteFunc(s.all, func(stuck stuckShard) bool {
		if !slices.ContainsFunc(stuck.entities, func(e suspect) bool { _, still := e.inSameTurn(s.sys); return still }) {
			return true
		}
		byType[stuck.sharding]++
		return false
	})
	return byType
}
