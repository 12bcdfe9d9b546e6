package directory

import (
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// unreplicated detects that a member of a cluster uses topics or services without the cluster's
// receptionist. They then work within the process, which looks like lost messages.
type unreplicated struct {
	settled   atomic.Bool // nothing more to note: there is a replicator, or a key has been used
	first     string      // the first key that was used
	inCluster bool
}

// ownPrefix begins the names of Troupe's own services, for which a cluster's receptionist is optional.
const ownPrefix = "troupe "

// UnreplicatedCure says what to do about [Directory.Unreplicated].
const UnreplicatedCure = "call receptionist.Start on this node before anything subscribes, registers or publishes"

// reportUnreplicated notes the use of a key.
func (d *Directory) reportUnreplicated(key Key) {
	u := &d.unreplicated
	if u.settled.Load() || strings.HasPrefix(key.Name, ownPrefix) {
		return
	}
	d.mu.Lock()
	first := !u.settled.Swap(true)
	if first {
		u.first = key.Text()
	}
	d.mu.Unlock()
	if first {
		d.warnUnreplicated()
	}
}

// NoteCluster says that a system has become a node of a cluster.
func NoteCluster(sys *actor.System) {
	d, err := Of(sys)
	if err != nil {
		return // every use of a key fails in the same way
	}
	d.mu.Lock()
	d.unreplicated.inCluster = true
	d.mu.Unlock()
	d.warnUnreplicated()
}

// Unreplicated returns the text of a key that this node of a cluster has used without the cluster's
// receptionist, or "".
func (d *Directory) Unreplicated() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.unreplicated.inCluster || d.replication.replicator != nil {
		return ""
	}
	return d.unreplicated.first
}

func (d *Directory) warnUnreplicated() {
	if key := d.Unreplicated(); key != "" {
		d.sys.Log().Warn().Str("key", key).Msg("topics and services of this node don't reach other nodes: " + UnreplicatedCure)
	}
}
