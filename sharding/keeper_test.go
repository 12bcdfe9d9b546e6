package sharding

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

func TestANewKeeperAdoptsTheNewestReport(t *testing.T) {
	const configured = 3
	runs := func(revision uint64, count, configured int) *scale {
		return &scale{generation: generation{revision, count}, Configured: configured}
	}
	changes := func(revision uint64, target, configured int, former generation) *scale {
		return &scale{generation{Revision: revision}, configured, target, former}
	}
	for title, c := range map[string]struct {
		reports []*scale
		want    plan
	}{
		"no member knows a number": {
			[]*scale{nil, {}}, plan{generation{1, 3}, 3, []generation{{1, 3}}},
		},
		"the result of a rescale stays": {
			[]*scale{runs(3, 6, 3), {}, runs(3, 6, 3)}, plan{generation{3, 6}, 6, []generation{{3, 6}}},
		},
		"the workers of earlier revisions have stopped": {
			[]*scale{runs(1, 3, 3), changes(2, 6, 3, generation{1, 3}), runs(3, 6, 3)}, plan{generation{3, 6}, 6, []generation{{3, 6}}},
		},
		"a changed configuration replaces the result of a rescale": {
			[]*scale{runs(3, 6, 2)}, plan{generation{3, 6}, 3, []generation{{3, 6}}},
		},
		"an interrupted rescale is completed": {
			[]*scale{changes(2, 6, 3, generation{1, 3})}, plan{generation{2, 0}, 6, []generation{{1, 3}}},
		},
		"a member has missed the start of the interrupted rescale": {
			[]*scale{runs(1, 3, 3), changes(2, 6, 3, generation{1, 3})}, plan{generation{2, 0}, 6, []generation{{1, 3}}},
		},
		"a changed configuration replaces the target of an interrupted rescale": {
			[]*scale{changes(2, 6, 2, generation{1, 2})}, plan{generation{2, 0}, 3, []generation{{1, 2}}},
		},
		"two keepers have announced the same revision": {
			[]*scale{runs(1, 2, 2), runs(1, 3, 3)}, plan{generation{1, 3}, 3, []generation{{1, 2}, {1, 3}}},
		},
		"a cluster that has only had rolling updates may still be at revision 0": {
			[]*scale{runs(0, 3, 3)}, plan{generation{0, 3}, 3, []generation{{0, 3}}},
		},
	} {
		reports := map[membership.Node]*scale{}
		for i, s := range c.reports {
			reports[membership.Node{Addr: "a:1", UID: uint64(i)}] = s
		}
		require.Equal(t, c.want, adopt(reports, configured), title)
	}
}
