package core

import (
	"errors"
	"math"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/wire"
)

// A deleted key keeps an entry without a value, its tombstone, until [Config.DeletedFor] after the time
// of the deletion. The time travels with the tombstone, so all nodes forget it together.

// age returns how long ago a key was deleted.
func age(now time.Time, deleted int64) time.Duration { return time.Duration(now.UnixNano() - deleted) }

// isFading reports whether a tombstone is in the second half of its life. It then still keeps this node
// from changing the key, but loses to a value from another node. That node may have forgotten the
// tombstone already, because its clock is ahead or it knows of an earlier deletion, and its write must stay.
func (c *Core) isFading(now time.Time, deleted int64) bool {
	return age(now, deleted) >= c.cfg.DeletedFor/2
}

// deletionKey sorts tombstones by their time.
func deletionKey(i Item) string {
	return string(wire.AppendUint64(nil, uint64(i.Deleted)^1<<63)) + i.Key
}

// mergeDeletion merges a tombstone into the entry of its key, which may be nil, and returns the entry. A
// tombstone without a time, from an earlier release, counts from now. Of two times the earlier one stays.
func (c *Core) mergeDeletion(now time.Time, e *entry, i Item, out *Output) *entry {
	if i.Deleted == 0 || i.Deleted > now.UnixNano() {
		i.Deleted = now.UnixNano()
	}
	switch {
	case e == nil && age(now, i.Deleted) >= c.cfg.DeletedFor:
		return nil
	case e == nil:
		e = c.insert(i.Key)
		e.Type = i.Type
		c.changed(e, out)
	case e.Value != nil && c.isFading(now, i.Deleted), e.Value == nil && e.Deleted <= i.Deleted:
		return e
	case e.Value != nil:
		if l := c.limit(i.Key); l != nil {
			l.oldest = math.MinInt64 // count again
		}
		c.changed(e, out)
	default:
		c.deletions = c.deletions.Delete(deletionKey(e.Item))
		c.newVersion(e)
	}
	e.Value, e.Deleted, e.large = nil, i.Deleted, nil
	if due := c.dueTime(e); c.deletions.Len() == 0 || due.Before(c.forgetAt) {
		c.forgetAt = due
	}
	c.deletions = c.deletions.Set(deletionKey(e.Item), struct{}{})
	delete(c.omitted, e.Key)
	return e
}

// dueTime returns when a tombstone is forgotten.
func (c *Core) dueTime(e *entry) time.Time { return time.Unix(0, e.Deleted).Add(c.cfg.DeletedFor) }

// forgetDeletions drops the tombstones whose time is over.
func (c *Core) forgetDeletions(now time.Time) {
	for timed := range c.deletions.All() {
		e, _ := c.entries.Get(timed[8:])
		c.forgetAt = c.dueTime(e)
		if now.Before(c.forgetAt) {
			return
		}
		c.deletions = c.deletions.Delete(timed)
		c.drop(e.Key)
	}
}

// errUsedAgain refuses a deletion that only repeats a fading tombstone.
var errUsedAgain = errors.New("the key is in use again after its deletion; delete it once more")

// overruled returns an error if an item from another node was merged without effect because one of the two
// nodes has deleted the key. It sends that node this node's item.
func (c *Core) overruled(from membership.Node, i Item, out *Output) error {
	if i.Value != nil && c.deletions.Len() == 0 {
		return nil
	}
	e, ok := c.entries.Get(i.Key)
	if !ok || (e.Value == nil) == (i.Value == nil) {
		return nil
	}
	c.sendValues(from, []string{i.Key}, out)
	if e.Value == nil {
		return ErrDeleted
	}
	return errUsedAgain
}
