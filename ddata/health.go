package ddata

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// copyTimeout is how long a new node, once it is Up, may take to copy the existing data from
// another node. After that, its readiness check fails until the copy is complete.
const copyTimeout = 15 * time.Second

// copyWatch fails this node's readiness check if the node is Up but hasn't copied the existing data
// from another node within copyTimeout. It is part of the replicator actor's state.
type copyWatch struct {
	d     *Data
	since time.Time // since is when this node was first seen to be Up with its initial copy unfinished.
	done  bool
	stuck atomic.Bool
}

var errNoCopy = fmt.Errorf("this node has been up for more than %v and hasn't copied the data from another node yet, so its reads depend on other nodes; "+
	"check that the nodes which have the data are reachable", copyTimeout)

// check is a readiness check that fails while the initial copy of the data is overdue. It is safe
// for concurrent use.
func (w *copyWatch) check() error {
	if w.stuck.Load() {
		return errNoCopy
	}
	return nil
}

// checkCopy makes the readiness check fail, and logs a warning, if this new node takes too long to
// copy the existing data from a peer. It clears the failure when the copy completes. The replicator
// calls it at each tick.
func (w *copyWatch) checkCopy(ctx *actor.Context) {
	switch {
	case w.done || !w.d.cluster.Up().IsOpen():
	case w.d.Ready():
		w.done = true
		if w.stuck.Swap(false) {
			ctx.Log().Info().Str("data", w.d.cfg.name()).Msg("this node has copied the data")
		}
	case w.since.IsZero():
		w.since = ctx.Now()
	case ctx.Now().Sub(w.since) > copyTimeout && !w.stuck.Swap(true):
		ctx.Log().Warn().Str("data", w.d.cfg.name()).Msg(errNoCopy.Error())
	}
}
