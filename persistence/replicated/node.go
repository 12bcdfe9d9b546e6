package replicated

import (
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
)

// silentFor is how long a replica that hasn't answered counts as unreachable, unless it is heard
// from sooner.
const silentFor = time.Minute

// node holds the data that all replicas of one actor system share. It is safe for concurrent use.
type node struct {
	sys    *actor.System
	starts atomic.Uint64

	mu       sync.Mutex
	backlogs map[string]*backlog // by backlog.name
	// silent holds the time at which a replica's name last failed to answer a catch-up. It replaces
	// the cluster's failure detector for refs that don't lead to a zone.
	silent map[string]time.Time
}

func nodeOf(sys *actor.System) (*node, error) {
	return actor.Extension(sys, func(sys *actor.System) (*node, error) {
		return &node{sys: sys, backlogs: map[string]*backlog{}, silent: map[string]time.Time{}}, nil
	})
}

// newWriter returns a unique, non-zero id for a new incarnation of a replica.
func (n *node) newWriter() uint64 {
	return xxhash.Sum64String(fmt.Sprint(n.sys.UID(), n.sys.Clock().Now().UnixNano(), n.starts.Add(1))) | 1
}

// backlog returns the node's backlog for the route, and starts its sweeps at the first call.
func (n *node) backlog(r route) *backlog {
	name := r.backlogName(n.sys)
	n.mu.Lock()
	b := n.backlogs[name]
	first := b == nil
	if first {
		b = newBacklog(n.sys, name, r)
		n.backlogs[name] = b
	}
	n.mu.Unlock()
	if first {
		startSweeper(b)
	}
	return b
}

func (n *node) noteSilent(replica string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.sys.Clock().Now()
	maps.DeleteFunc(n.silent, func(_ string, since time.Time) bool { return now.Sub(since) >= silentFor })
	n.silent[replica] = now
}

func (n *node) heard(replica string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.silent, replica)
}

func (n *node) isSilent(replica string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	since, silent := n.silent[replica]
	return silent && n.sys.Clock().Now().Sub(since) < silentFor
}
