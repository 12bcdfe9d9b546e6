package ddata

import "github.com/troupe-go/troupe/ddata/internal/core"

// Name returns the data's name, see [Config.Name].
func (d *Data) Name() string { return d.cfg.name() }

// Replicas returns how many nodes of this zone replicate the data, including this node if it is Up.
func (d *Data) Replicas() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Replicas()
}

// KeyInfo holds the name, the type and the encoded size of a key.
type KeyInfo = core.KeyInfo

// Page lists the keys that begin with prefix, one page at a time. It returns, in sorted order, up
// to limit keys whose names are greater than after. Pass an empty after for the first page. While
// more is true, pass the name of the page's last key to fetch the next page.
func (d *Data) Page(prefix, after string, limit int) (page []KeyInfo, more bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Page(prefix, after, limit)
}
