package drivertest

import (
	"context"

	"github.com/troupe-go/troupe/persistence"
)

// WithoutLeases is a driver whose store offers no leases. Its node can't ask the database whether a
// cluster is running, so it forms a second one at once. Tests of fencing need such a cluster, which
// otherwise arises only after a long pause or partition.
type WithoutLeases struct{ persistence.Driver }

// OpenStore implements [persistence.Driver].
func (d WithoutLeases) OpenStore(ctx context.Context, at persistence.Location) (persistence.DurableStore, error) {
	store, err := d.Driver.OpenStore(ctx, at)
	if err != nil {
		return nil, err
	}
	return struct{ persistence.DurableStore }{store}, nil
}
