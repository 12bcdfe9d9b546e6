package ddata

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// A removal cancels only the additions that its node has received. If the node lacks an addition
// that a majority has acknowledged, the removal would be acknowledged too, and remove nothing. An
// update whose effect depends on the current value therefore reads the key at its level, and then
// runs its function again. Other updates, such as additions, need no such round trip.
//
// Watching only the calls of Remove isn't enough, because a function may remove what Has or All has
// found. So the methods that read a value call untyped.observe too.
//
// A node may also lack an acknowledged removal. That matters if it changes a counter, a GSet, a Flag
// or a Custom in a map, because it writes such a value together with its earlier content. The write
// would restore that content, or be skipped as a repetition. So these updates read first too.

// need is the kind of read that an update requires. Each kind includes the earlier ones.
type need int32

const (
	needsNothing need = iota
	// needsRemovals is the need of an update that writes earlier content again. It is an addition for
	// its caller, so it waits neither for other zones, nor for other stores after a full stop.
	needsRemovals
	// needsValue is the need of an update whose function has read its argument or removed from it.
	needsValue
)

// priorRead is the state of the read that may precede the change of one [Key.Update]. A nil
// *priorRead stands for an update at the level Local, which never reads from other nodes.
type priorRead struct {
	// needed holds the greatest need so far. It is atomic because the user's function may pass its
	// argument to other goroutines.
	needed atomic.Int32
	met    need       // need for which the key was read
	found  crdt.Value // value that enough nodes have, if a read for needsValue has succeeded
	err    error      // why the read has failed
}

// newPriorRead returns the state for an update at level.
func newPriorRead(level Level) *priorRead {
	if core.Level(level).Local() {
		return nil
	}
	return &priorRead{}
}

// require records that the update has at least the need n.
func (p *priorRead) require(n need) {
	if p != nil && !p.needed.CompareAndSwap(int32(needsNothing), int32(n)) && n == needsValue {
		p.needed.Store(int32(n))
	}
}

// isDue reports whether the key must be read before the result of the user's function may be used.
func (p *priorRead) isDue() bool { return p != nil && p.err == nil && need(p.needed.Load()) > p.met }

// failure returns the error of the read, if there was one.
func (p *priorRead) failure() error {
	if p == nil {
		return nil
	}
	return p.err
}

// hasSpread reports whether the read has ensured that enough nodes have value.
func (p *priorRead) hasSpread(value crdt.Value) bool {
	return p != nil && p.met == needsValue && p.err == nil && crdt.Same(p.found, value)
}
