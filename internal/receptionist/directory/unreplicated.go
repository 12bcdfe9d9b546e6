package directory

import (
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// unreplicated detects that a member of a cluster uses topics or services without the cluster's
// receptionist. They then work only within the process, which looks like lost messages.
type unreplicated struct {
	// settled is set once further uses of keys needn't be recorded: the directory is replicated, or
	// the first use is already known.
	settled   atomic.Bool
	first     string // text of the first key that was used without replication
	inCluster bool
}

// ownPrefix is the name prefix of Troupe's own services. Using them without the cluster's
// receptionist causes no warning.
const ownPrefix = "troupe "

// UnreplicatedAdvice is the advice for operators when [Directory.Unreplicated] reports a key.
const UnreplicatedAdvice = "the program has to call receptionist.Start on this node before anything subscribes, registers or publishes"

// reportUnreplicated is called whenever a key is used. On the first use, it logs a warning if this
// node is in a cluster but doesn't replicate its directory.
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

// NoteCluster records that sys is a node of a cluster, which enables the warning about topics and
// services that aren't replicated.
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
		d.sys.Log().Warn().Str("key", key).Msg("topics and services of this node don't reach other nodes: " + UnreplicatedAdvice)
	}
}
