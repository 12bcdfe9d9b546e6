package ddata

// Stats has figures about distributed data on this node.
type Stats struct {
	// Keys is the number of keys, with deleted ones that are still remembered; see
	// [Config.DeletedFor].
	Keys int
	// Updates counts the changes that were made on this node, deletions included.
	Updates uint64
	// Found and Missing count calls of [Key.Get] on this node that have and haven't found a value,
	// Failed those that could not reach their [Level].
	Found, Missing, Failed uint64
	// SentBytes is the size of the changes that were sent to other nodes.
	SentBytes uint64
}

// Stats returns the current figures.
func (d *Data) Stats() Stats {
	d.mu.Lock()
	keys := d.core.Len()
	d.mu.Unlock()
	c := &d.counts
	return Stats{
		Keys: keys, Updates: c.updates.Load(), SentBytes: d.sender.changeBytes.Load(),
		Found: c.found.Load(), Missing: c.missing.Load(), Failed: c.failed.Load(),
	}
}
