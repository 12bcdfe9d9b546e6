package core

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/wire"
)

// A deleted key keeps an entry without a value, its tombstone, until [Config.DeletedFor] after the time
// of the deletion. The time travels with the tombstone, so all nodes forget it together.

// age returns how long ago a key was deleted.
func age(now time.Time, deleted int64) time.Duration { return time.Duration(now.UnixNano() - deleted) }

// isFading reports whether a tombstone with the given deletion time is in the second half of its
// lifetime.
//
// A fading tombstone still prevents local changes of the key, but is overwritten by a value from
// another node. That node may already have dropped the tombstone, because its clock is ahead or it
// knows of an earlier deletion, and its new write must not be lost.
func (c *Core) isFading(now time.Time, deleted int64) bool {
	return age(now, deleted) >= c.cfg.DeletedFor/2
}

// deletionKey returns the key of tombstone i in Core.deletions: 8 bytes that sort by the time of
// deletion, followed by i.Key.
func deletionKey(i Item) string {
	return string(wire.AppendUint64(nil, uint64(i.Deleted)^1<<63)) + i.Key
}

// mergeDeletion merges the tombstone i into e, which is nil if the key is unknown, and returns the
// resulting entry or nil. Old stores hold tombstones without a deletion time; these are dated
// now. If the key is already deleted, the earlier deletion time is kept.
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
			l.uncount(e, e.Value)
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

// dueTime returns when the tombstone e expires.
func (c *Core) dueTime(e *entry) time.Time { return time.Unix(0, e.Deleted).Add(c.cfg.DeletedFor) }

// forgetDeletions drops the tombstones that have expired.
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

// errUsedAgain is the reason for refusing a deletion whose tombstone is too old to override this
// node's value; see [Core.isFading].
var errUsedAgain = errors.New("the key is in use again after its deletion; delete it once more")

// overruled is called after merging the item i from another node, and checks whether the two nodes
// disagree about the deletion of its key. There are two cases:
//
//   - i is a value, but the key is deleted on this node.
//   - i is an old tombstone, but the key is in use again on this node.
//
// In both cases the merge had no effect, so overruled sends the local item to the other node and
// returns an error.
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
