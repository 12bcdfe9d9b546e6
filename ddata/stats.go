package ddata

// Stats holds statistics about distributed data on this node.
type Stats struct {
	// Keys is the number of keys, including deleted keys whose tombstones are still kept; see
	// [Config.DeletedFor].
	Keys int
	// Updates counts the changes that were made on this node, deletions included.
	Updates uint64
	// Found, Missing and Failed count the calls of [Key.Get] on this node that found a value, found
	// no value, and failed, for example because too few nodes answered.
	Found, Missing, Failed uint64
	// SentBytes is the size of the changes that were sent to other nodes.
	SentBytes uint64
}

// Stats returns this node's current statistics.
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
