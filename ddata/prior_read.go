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

// priorRead is the state of the read that may precede the change of one [Key.Update]. A nil
// *priorRead stands for an update at the level Local, which never reads from other nodes.
type priorRead struct {
	// needed is set once the user's function has read its argument or removed from it. It is atomic
	// because the function may pass its argument to other goroutines.
	needed atomic.Bool
	done   bool
	found  crdt.Value // value that enough nodes have, if the read has succeeded
	err    error      // why the read has failed
}

// newPriorRead returns the state for an update at level.
func newPriorRead(level Level) *priorRead {
	if core.Level(level).Local() {
		return nil
	}
	return &priorRead{}
}

// isDue reports whether the key must be read before the result of the user's function may be used.
func (p *priorRead) isDue() bool { return p != nil && !p.done && p.needed.Load() }

// failure returns the error of the read, if there was one.
func (p *priorRead) failure() error {
	if p == nil {
		return nil
	}
	return p.err
}

// hasSpread reports whether the read has ensured that enough nodes have value.
func (p *priorRead) hasSpread(value crdt.Value) bool {
	return p != nil && p.done && p.err == nil && crdt.Same(p.found, value)
}
