package host

import (
	"context"
	"path"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// stoppingShards is the system extension that lists a node's shards that are being handed off, for
// all entity types. It identifies the asks of dependents; see route_dependents.go.
type stoppingShards struct {
	stops concurrent.Map // maps the path of a shard's actor to its shardStop
	count atomic.Int32   // the number of entries in stops
}

// shardStop specifies whether the entities of a shard have to stop.
type shardStop uint8

const (
	noStop        shardStop = iota
	voluntaryStop           // the entities linger without a deadline
	limitedStop             // the entities must stop within HandOffTimeout
)

func stoppingShardsOf(sys *actor.System) *stoppingShards {
	s, err := actor.Extension(sys, func(*actor.System) (*stoppingShards, error) { return &stoppingShards{}, nil })
	if err != nil { // the system has stopped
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

// stopOf finds the entity, or the child of an entity, that has made an ask with the context origin,
// and returns the shardStop of its shard. origin may be nil.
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

// hasAsked reports whether a message is an ask from an entity of this node that is being handed off,
// or from a child of such an entity.
func (s *stoppingShards) hasAsked(m Message) bool { return s.stopOf(m.Origin) != noStop }

// waitsFor is like hasAsked, but includes the entities of other nodes.
func (s *stoppingShards) waitsFor(m Message) bool { return m.hops == hopsDependent || s.hasAsked(m) }

// senderOf describes the sender of a message. For an ask of this node, it finds out only while shards
// are being handed off whether the asker is an actor, because nobody needs to know otherwise.
func (s *stoppingShards) senderOf(m *Message) Sender {
	sender := m.sender
	if m.Origin == nil {
		return sender
	}
	sender.Dependent = s.stopOf(m.Origin) == limitedStop
	sender.Outside = s.count.Load() > 0 && access.AskerOf(m.Origin).IsZero()
	if uid := access.CallerOf(m.Origin); uid != 0 {
		sender.Caller = move.SourceOf(uid)
	}
	return sender
}
