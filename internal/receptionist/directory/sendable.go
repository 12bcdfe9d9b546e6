package directory

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/wire"
)

// Replicated reports whether the directory shares its entries with other nodes.
func (d *Directory) Replicated() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.replication.replicator != nil
}

// checkSendable checks, in tests, that the message of m could be sent to another node. It checks
// all publications, and messages to services if the directory is replicated.
func (d *Directory) checkSendable(m delivery) {
	if m.key.IsSubscription() || d.Replicated() {
		d.check(fmt.Sprintf("%s %s", m.key.Kind, wire.Excerpt(m.key.Name)), m.msg, m.sender)
	}
}
