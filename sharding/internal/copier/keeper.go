package copier

import (
	"bytes"

	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/sharding/internal/backup"
	"github.com/troupe-go/troupe/sharding/internal/outlet"
)

// keeper is the outlet.Keeper of an entity whose type has backups and no store.
type keeper struct {
	shard   *Shard
	id      string
	prepare warm.Preparer
	version warm.Versioned // has no state; see warm.Versioned.Continue
	last    []byte         // the latest state that was put
}

// Keeper returns the keeper for an entity that is starting. version is the stored version that its state
// continues. It is zero unless the state has come from a host with a store.
func (s *Shard) Keeper(id string, prepare warm.Preparer, version warm.Versioned) outlet.Keeper {
	return &keeper{shard: s, id: id, prepare: prepare, version: version, last: s.State(id)}
}

func (k *keeper) Prepare(state []byte) ([]byte, error) {
	state, err := k.prepare(state)
	return k.version.Continue(state), err
}

func (k *keeper) Put(state []byte, c outlet.Copy) {
	if state == nil && k.version.Erases {
		state = k.version.Continue(nil) // the next host with a store must learn of the deletion
	}
	if bytes.Equal(state, k.last) { // the answers still need the proof that this host owns the entity
		k.shard.put(waiter{copy: c})
		return
	}
	k.last = state
	k.shard.put(waiter{copy: c}, backup.Change{ID: k.id, State: state})
}

// Delete matters only while the setting Save is being turned on, if the state has come from a host that has it.
func (k *keeper) Delete() error {
	k.version.Erases = k.version.HasVersion
	return nil
}

func (*keeper) Close(outlet.Ending) {}
