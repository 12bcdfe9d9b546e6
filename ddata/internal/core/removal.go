package core

import (
	"time"

	"github.com/troupe-go/troupe/ddata/internal/treap"
)

// Nodes may share a store, and a node with other settings takes records for obsolete that the others need.
// So a node removes records only while it knows that all nodes have its settings.

// probation is how long a node runs before it removes expired records that it has found at its start. It
// may be the first node of a cluster, and have wrong settings.
const probation = 10 * time.Minute

// removals is what a node knows about records that it would remove.
type removals struct {
	loaded  time.Time
	unknown bool      // the settings of some node are unknown or differ
	differ  bool      // some node has other settings
	until   time.Time // nothing is removed before, because some node had other settings
	// orphans are keys that have records but aren't durable on this node. Their records are kept up to
	// date, or they would bring back old values at the next start.
	orphans map[string]bool
	// obsolete are keys whose removal was postponed.
	obsolete treap.Map[struct{}]
	pause    time.Duration // see until
}

func (r *removals) setAgreement(now time.Time, m Members) {
	if r.differ {
		r.until = now.Add(r.pause)
	}
	r.unknown, r.differ = m.SettingsUnknown || m.SettingsDiffer, m.SettingsDiffer
}

// isKept reports whether the changes of a key are written to the store.
func (c *Core) isKept(key string) bool { return c.durable(key) || c.store.orphans[key] }

// allAgree reports whether all nodes have this node's settings, and have had them for long enough.
func (c *Core) allAgree(now time.Time) bool {
	return c.up && c.pulled && !c.store.unknown && !now.Before(c.store.until)
}

func (c *Core) mayRemove(now time.Time, key string) bool {
	return c.allAgree(now) && (!c.store.records[key].inherited || now.Sub(c.store.loaded) >= min(probation, c.cfg.PruneAfter))
}

func (d *storeState) postpone(key string) {
	d.unsaved = d.unsaved.Delete(key)
	delete(d.failed, key)
	if len(d.failed) == 0 {
		d.failure = nil
	}
	if d.records[key].revision != 0 {
		d.obsolete = d.obsolete.Set(key, struct{}{})
	}
}

// releaseObsolete has the records removed whose time has come.
func (c *Core) releaseObsolete(now time.Time) {
	d := &c.store
	if !c.allAgree(now) {
		return
	}
	for key := range d.obsolete.All() {
		if c.mayRemove(now, key) {
			d.obsolete, d.unsaved = d.obsolete.Delete(key), d.unsaved.Set(key, struct{}{})
		}
	}
	if now.Sub(d.loaded) >= c.cfg.PruneAfter {
		for key := range d.orphans { //det:ok they go into a sorted set
			d.unsaved = d.unsaved.Set(key, struct{}{})
		}
		clear(d.orphans)
	}
}
