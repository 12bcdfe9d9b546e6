package host

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/ops/logging"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/internal/wire"
)

// Messages with which the next host of a shard fetches the states of its entities. Package sharding
// registers them. They are sent only if the coordinator has named a former host with states.
type (
	// GetStates asks the region that has hosted a shard under Epoch.
	GetStates struct {
		Shard uint32
		Epoch actor.Epoch
	}
	// States answers GetStates.
	States struct {
		// Token is the token of the shard's own lease; 0 if it has none.
		Token lease.Token
		// ByID holds the encoded state of each entity.
		ByID map[string][]byte
	}
)

// states holds the warm states of one shard's entities under one grant. An encoded state is removed
// when its entity starts, so it is never outdated. All methods are safe for concurrent use.
type states struct {
	sys        *actor.System
	name       string           // the name of the entity type
	logLimiter *logging.Limiter // shared by all shards of the type
	used       atomic.Bool      // set at the first state, so that other shards never take the lock

	mu        sync.Mutex
	token     lease.Token
	variables map[string]warm.State // the state variables of running entities
	encoded   map[string][]byte     // the states of stopped entities
	size      int                   // the bytes in encoded, including the ids
	skipped   int                   // the number of states that couldn't be encoded, or didn't fit
	skipErr   error                 // why the first of those was skipped
}

// restore gives a new entity the state of its predecessor, if there is one.
func (s *states) restore(id string, variable warm.State) {
	if variable == (warm.State{}) && !s.used.Load() {
		return
	}
	s.mu.Lock()
	s.used.Store(true)
	encoded, _ := s.removeLocked(id)
	if s.variables == nil {
		s.variables = map[string]warm.State{}
	}
	if variable != (warm.State{}) {
		s.variables[id] = variable
	}
	s.mu.Unlock()
	if err := warm.Decode(s.sys, variable, encoded); err != nil {
		s.sys.Log().Warn().Str("entity", id).Err(err).Msg("the state of the former entity can't be used; the entity starts cold")
	}
}

// has reports whether a running entity has a warm state.
func (s *states) has(id string) bool {
	if !s.used.Load() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, found := s.variables[id]
	return found
}

// reportUnfinished logs that an entity's state isn't passed on because its work hasn't ended in
// time. The rate is limited, because all entities of a type usually have the same problem.
func (s *states) reportUnfinished(id string) {
	if due, unlogged := s.logLimiter.Take(logging.Source{Kind: logging.Ends}, s.sys.Clock().Now()); due {
		s.sys.Log().Warn().Str("sharding", s.name).Str("entity", id).Func(unlogged).
			Msg("the entity has stopped with unfinished work, so its warm state is dropped and its next instance starts cold; " + warm.UnfinishedAdvice)
	}
}

// release forgets the variable of an entity that has stopped, and returns it.
func (s *states) release(id string) warm.State {
	if !s.used.Load() {
		return warm.State{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	variable := s.variables[id]
	delete(s.variables, id)
	return variable
}

// save keeps the state of an entity that has stopped for a hand-off.
func (s *states) save(id string, variable warm.State) {
	encoded, err := warm.Encode(s.sys, variable)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil && s.size+len(id)+len(encoded) > warm.ShardSizeMax {
		err = fmt.Errorf("the states of the shard have more than handoff.ShardSizeMax, %d bytes", warm.ShardSizeMax)
	}
	if err != nil {
		s.skipped, s.skipErr = s.skipped+1, cmp.Or(s.skipErr, err)
		return
	}
	s.addLocked(id, encoded)
}

func (s *states) removeLocked(id string) (encoded []byte, found bool) {
	encoded, found = s.encoded[id]
	if found {
		delete(s.encoded, id)
		s.size -= len(id) + len(encoded)
	}
	return encoded, found
}

func (s *states) addLocked(id string, encoded []byte) {
	if s.encoded == nil {
		s.encoded = map[string][]byte{}
	}
	s.encoded[id] = encoded
	s.size += len(id) + len(encoded)
}

// leased records the token of the shard's own lease.
func (s *states) leased(token lease.Token) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.token = token
}

// inherit adds the states from a former host, before their entities have started.
func (s *states) inherit(former States) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// A gap between the lease tokens means that another cluster has hosted the shard in between.
	if len(former.ByID) == 0 || s.token != 0 && s.token != former.Token+1 {
		return
	}
	s.used.Store(true)
	for id, encoded := range former.ByID { //det:ok it fills a map
		s.addLocked(id, encoded)
	}
}

// take removes and returns the encoded states, the number of skipped ones, and why the first was
// skipped.
func (s *states) take() (all States, skipped int, cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, skipped, cause = States{Token: s.token, ByID: s.encoded}, s.skipped, s.skipErr
	s.encoded, s.size, s.skipped, s.skipErr = nil, 0, 0, nil
	return all, skipped, cause
}

// takeOf removes and returns the encoded states of some entities.
func (s *states) takeOf(ids []string) States {
	s.mu.Lock()
	defer s.mu.Unlock()
	some := States{ByID: map[string][]byte{}}
	for _, id := range ids {
		if encoded, ok := s.removeLocked(id); ok {
			some.ByID[id] = encoded
		}
	}
	return some
}

// AppendWire appends the shard, the epoch, and a 1. Without that byte, a former host of release 0.6 or
// 0.7 would drop the shard's backlog instead of sending it.
func (m GetStates) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return append(m.Epoch.Append(wire.AppendUvarint(b, uint64(m.Shard))), 1), nil
}

// DecodeWire reverses AppendWire.
func (m *GetStates) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Shard = readShard(r)
	r.Part(m.Epoch.Decode)
	return r.Err()
}

// AppendWire appends the token, and the ids with their states, sorted.
func (m States) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(wire.AppendUvarint(b, uint64(m.Token)), uint64(len(m.ByID)))
	for _, id := range slices.Sorted(maps.Keys(m.ByID)) {
		b = wire.AppendBytes(wire.AppendString(b, id), m.ByID[id])
	}
	return b, nil
}

// DecodeWire reverses AppendWire.
func (m *States) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Token, m.ByID = lease.Token(r.Uvarint()), map[string][]byte{}
	for n := r.Count(2); n > 0 && r.Err() == nil; n-- {
		id := r.String()
		m.ByID[id] = bytes.Clone(r.Bytes())
	}
	return r.Err()
}
