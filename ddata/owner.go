package ddata

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// claimWait is how long Start waits for the store to accept a claim.
const claimWait = time.Second

// owner identifies the cluster to which the stored keys of one Config.Name belong. It is stored as
// JSON.
type owner struct {
	Cluster string `json:"cluster"`
	// Zone is set only with Config.OwnZone. Otherwise all zones have the same data, and may share
	// its records.
	Zone string `json:"zone,omitempty"`
}

func (o owner) String() string {
	if o.Zone != "" {
		return fmt.Sprintf("the zone %q of the cluster %q", o.Zone, o.Cluster)
	}
	return fmt.Sprintf("the cluster %q", o.Cluster)
}

// errForeign means that the store names another owner.
var errForeign = errors.New("the stored keys have another owner")

// asOwner returns the owner that this node claims to be.
func (d *Data) asOwner() owner {
	if d.cfg.OwnZone {
		return owner{d.cluster.Name(), d.cluster.Config().Zone}
	}
	return owner{Cluster: d.cluster.Name()}
}

// checkOwner returns an error that wraps errForeign, unless the stored record r names this node's
// cluster. In that case it allows writes to the store.
func (d *Data) checkOwner(r Record) error {
	var found owner
	own, advice := d.asOwner(), fmt.Sprintf("delete the record %q of the data %q from the store", r.Key, ownersData)
	if err := json.Unmarshal(r.Value, &found); err != nil {
		return fmt.Errorf("%w, whose record can't be read (%w); if they belong to this service, %s", errForeign, err, advice)
	}
	if found.Cluster != own.Cluster || found.Zone != own.Zone && found.Zone != "" && own.Zone != "" {
		return fmt.Errorf("%w: they belong to %v, and this node to %v; set another ddata.Config.Name or use another store; if the owner was only renamed, %s",
			errForeign, found, own, advice)
	}
	d.owned.Store(true)
	return nil
}

// claim records this node's cluster as the owner, unless the store is known to name it already.
// Every write to the store must follow a successful claim. Concurrent and repeated calls are
// harmless, because the record is only ever created, never replaced.
func (d *Data) claim(ctx context.Context) error {
	if d.owned.Load() {
		return nil
	}
	value, _ := json.Marshal(d.asOwner()) // strings can always be encoded
	r := Record{Key: d.cfg.name(), Revision: 1, Value: value}
	others, err := d.cfg.Store.Save(ctx, ownersData, []Replacement{{Record: r}})
	switch {
	case err != nil:
		return fmt.Errorf("record the owner of the durable keys: %w", withCause(ctx, err))
	case len(others) == 0:
		return d.checkOwner(r)
	case others[0].Revision == 0:
		return errors.New("the record of the owner of the durable keys was deleted while this node claimed them")
	}
	return d.checkOwner(others[0])
}

// claimAtStart checks the stored owner, or claims the keys if stored has the revision 0. It fails
// only if they have another owner. A store that refuses writes or hangs must not prevent the start,
// so the [bookkeeper] repeats a claim that hasn't succeeded within claimWait.
func (d *Data) claimAtStart(ctx context.Context, stored Record) error {
	if stored.Revision != 0 {
		return d.checkOwner(stored)
	}
	var done actor.Latch
	var err error
	d.sys.Executor().Go(func() {
		defer done.Open()
		defer contain.Panic(func(*actor.PanicError) {}) // the next attempt reports it
		err = d.claim(ctx)
	})
	if await.Within(ctx, d.sys, &done, claimWait) && errors.Is(err, errForeign) {
		return err
	}
	return nil
}

// stopIfForeign stops the node and returns true, if err means that another cluster has claimed the
// keys first. The node could never store a change.
func (d *Data) stopIfForeign(err error) bool {
	if !errors.Is(err, errForeign) {
		return false
	}
	d.run(byReplicator, func(c *core.Core, now time.Time) core.Output { return c.LoseStore(now, err) })
	component.FailNode(d.sys, fmt.Errorf("distributed data %q: %w", d.cfg.name(), err))
	return true
}
