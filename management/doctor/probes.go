package doctor

import (
	"context"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/clustered/courier"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/local/condition"
	"github.com/troupe-go/troupe/internal/local/dbusage"
	"github.com/troupe-go/troupe/singleton"
)

// probeIdle uses the components whose faults an idle node would not notice. The components report
// the results to the system's [condition.Board]. probeIdle blocks until the stores have answered
// or timed out.
func probeIdle(cl *cluster.Cluster) {
	sys, cfg := cl.System(), cl.Config()
	if !cl.Up().IsOpen() || sys.Stopping() {
		return
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	singleton.Instances(ended, sys) // the proxies keep looking until they have found their instances

	if _, leased := cfg.Downing.(downing.LeaseMajority); leased { // its store is otherwise first used in a partition
		timeout := lease.Settings{TTL: cfg.Lease.TTL}.OrDefaults().Timeout
		_, _ = lease.WithTimeout(sys, cfg.Lease.Store, timeout).Get(context.Background(), owner.DowningLease(cfg.Lease.Name, cl.Scope()))
	}
	dbusage.Sample(sys)
	courier.SearchStranded(sys)
}

// faultsOf describes the current faults of a kind.
func faultsOf(board *condition.Board, kind condition.Kind) (all []string) {
	for _, f := range board.Faults(kind) {
		all = append(all, f.Name+" ("+excerpt(f.Reason)+")")
	}
	return all
}
