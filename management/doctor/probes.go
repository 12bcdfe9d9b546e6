package doctor

import (
	"context"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/storage/storehealth"
)

// probeIdle exercises components, such as singleton proxies, whose faults would otherwise go
// unnoticed on an idle node. The components report the results to the system's
// [component.FaultBoard]. probeIdle blocks until the stores have responded or timed out.
func probeIdle(cl *cluster.Cluster) {
	sys := cl.System()
	if !cl.Up().IsOpen() || sys.Stopping() {
		return
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	component.Singletons(ended, sys) // don't wait: the proxies continue the lookup in the background
	storehealth.SampleConnections(sys)
	courier.SearchStranded(sys)
}

// faultsOf returns the current faults of the given kind on board, each formatted as "name
// (reason)".
func faultsOf(board *component.FaultBoard, kind component.FaultKind) (all []string) {
	for _, f := range board.Faults(kind) {
		all = append(all, f.Name+" ("+excerpt(f.Reason)+")")
	}
	return all
}
