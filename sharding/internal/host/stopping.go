package host

import (
	"context"
	"path"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/opaque"
	"github.com/troupe-go/troupe/internal/local/access"
)

// stoppingShards is the extension of a system that knows its shards that hand off, of all shardings.
type stoppingShards struct {
	stops opaque.Map   // the shardStop for the path of each shard
	count atomic.Int32 // of the entries
}

// shardStop says whether the entities of a shard have to stop.
type shardStop uint8

const (
	noStop        shardStop = iota
	voluntaryStop           // the entities linger without a deadline
	limitedStop             // the entities have HandOffTimeout
)

func stoppingShardsOf(sys *actor.System) *stoppingShards {
	s, err := actor.Extension(sys, func(*actor.System) (*stoppingShards, error) { return &stoppingShards{}, nil })
	if err != nil { // the system has ended
		return &stoppingShards{}
	}
	return s
}

func (s *stoppingShards) set(shard actor.PID, stop shardStop) {
	if _, known := s.stops.Swap(shard.Path(), stop); !known {
		s.count.Add(1)
	}
}

func (s *stoppingShards) remove(shard actor.PID) {
	if _, known := s.stops.LoadAndDelete(shard.Path()); known {
		s.count.Add(-1)
	}
}

// stopOf returns the stop of the shard whose entity, or whose entity's child, has asked with a context. origin may be nil.
func (s *stoppingShards) stopOf(origin context.Context) shardStop {
	if origin == nil || s.count.Load() == 0 {
		return noStop
	}
	for p := access.AskerOf(origin).Path(); len(p) > len(RegionRoot); p = path.Dir(p) {
		if stop, known := s.stops.Load(p); known {
			return stop.(shardStop)
		}
	}
	return noStop
}

// isFromOutside reports whether no actor has asked with a context. It looks only while shards hand off. origin may be nil.
func (s *stoppingShards) isFromOutside(origin context.Context) bool {
	return origin != nil && s.count.Load() > 0 && access.AskerOf(origin).IsZero()
}
