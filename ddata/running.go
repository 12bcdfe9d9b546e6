package ddata

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/internal/local/started"
)

// Running returns all distributed data that was started on a system, sorted by name. That of
// package receptionist is named "receptionist".
func Running(sys *actor.System) []*Data { return started.All[*Data](sys) }

// Name returns the data's name, see [Config.Name].
func (d *Data) Name() string { return d.cfg.name() }

// Replicas returns how many nodes have the data, with this one if it is up.
func (d *Data) Replicas() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Replicas()
}

// KeyInfo describes a key.
type KeyInfo = core.KeyInfo

// Page returns the first keys that begin with a prefix and come after another key, sorted:
// limit at most. Begin with an empty after, and go on with the last key of each page as long
// as more is true.
func (d *Data) Page(prefix, after string, limit int) (page []KeyInfo, more bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Page(prefix, after, limit)
}
