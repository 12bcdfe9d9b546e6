package cassandra

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

// Driver is the [persistence.Driver] for Cassandra. It accepts the same URLs as [Open]. It provides
// no SQL database, so a node that uses reminders, sagas or SQL projections needs a separate one.
type Driver struct {
	persistence.WithoutSQL
	// Config configures the stores that the driver opens.
	Config Config
}

// Accepts implements [persistence.Driver].
func (Driver) Accepts(url string) bool {
	_, ok := cutScheme(url)
	return ok
}

// OpenStore implements [persistence.Driver].
func (d Driver) OpenStore(ctx context.Context, at persistence.Location) (persistence.DurableStore, error) {
	if at.Schema != "" {
		return nil, fmt.Errorf("%w: the schema is %q, but Cassandra has no schemas; leave it out, and name a keyspace for each service in the URL", persistence.ErrInvalid, at.Schema)
	}
	cfg := d.Config
	cfg.Owner, cfg.TakeOverFrom = cmp.Or(at.Owner, cfg.Owner), cmp.Or(at.TakeOverFrom, cfg.TakeOverFrom)
	if at.OnChange != nil {
		cfg.OnChange = at.OnChange
	}
	store, err := Open(ctx, at.URL, cfg)
	if err != nil {
		return nil, err
	}
	return store, nil
}
