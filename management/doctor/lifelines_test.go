package doctor

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/clustered/lifeline"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// fixedLifelines reports what the test has stored.
type fixedLifelines struct {
	reports atomic.Pointer[[]lifeline.Report]
}

func (*fixedLifelines) Enable()                      {}
func (*fixedLifelines) Keep([]lifeline.Peer)         {}
func (*fixedLifelines) Knock(string) []byte          { return nil }
func (l *fixedLifelines) Reports() []lifeline.Report { return *l.reports.Load() }

func startWithLifelines(t *testing.T, proofOfDeath bool) (*cluster.Cluster, *fixedLifelines) {
	l := &fixedLifelines{}
	l.reports.Store(&[]lifeline.Report{
		{Peer: lifeline.Peer{Addr: "b:1"}, State: lifeline.Indirect, Detail: "sent from a:7, seen from proxy:9"},
		{Peer: lifeline.Peer{Addr: "c:1"}, State: lifeline.Declined},
		{Peer: lifeline.Peer{Addr: "d:1"}, State: lifeline.Connecting},
		{Peer: lifeline.Peer{Addr: "e:1"}, State: lifeline.Direct},
	})
	sys, err := actor.NewSystem("shop", actor.Config{Logger: testkit.Logger(t)})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	_, err = actor.Extension(sys, func(*actor.System) (lifeline.Keeper, error) { return l, nil })
	require.NoError(t, err)
	cl, err := cluster.Start(t.Context(), sys, cluster.Config{
		Listen: "a:1", ProofOfDeath: proofOfDeath, Remote: remote.Config{Transport: memnet.New().Node("a:1")},
	})
	require.NoError(t, err)
	return cl, l
}

func findingsOnProof(cl *cluster.Cluster) []Finding {
	return slices.DeleteFunc(Examine(cl), func(f Finding) bool { return f.Rule != "proof-indirect" && f.Rule != "proof-declined" })
}

func TestAnObstacleToProofOfDeathIsAWarningUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, lifelines := startWithLifelines(t, true)
		found := findingsOnProof(cl)
		require.Equal(t, []string{"proof-indirect", "proof-declined"}, rulesOf(found))
		require.Regexp(t, `members: b:1 \(sent from a:7, seen from proxy:9\)$`, found[0].Problem)
		require.Regexp(t, `death: c:1$`, found[1].Problem)
		for _, f := range found {
			require.True(t, f.Setting && !f.Critical, f.Rule)
		}
		health.Of(cl).Refresh(t.Context())
		require.Empty(t, health.Of(cl).Latest().NotReady())

		lifelines.reports.Store(&[]lifeline.Report{{Peer: lifeline.Peer{Addr: "b:1"}, State: lifeline.Direct}})
		require.Empty(t, findingsOnProof(cl))
	})
}

func TestLifelinesDontMatterWithoutProofOfDeath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, _ := startWithLifelines(t, false)
		require.Empty(t, findingsOnProof(cl))
	})
}
