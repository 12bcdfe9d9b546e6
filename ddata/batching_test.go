package ddata

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBatchingDefersLocalWritesAndRequestsBehindOneInFlight(t *testing.T) {
	type call struct {
		by              driver
		unsent, awaited bool
		want            flushing
	}
	local := func(want flushing) call { return call{byLocalCaller, true, false, want} }
	quorum := func(want flushing) call { return call{byQuorumCaller, true, true, want} }
	turn := func(awaited bool) call { return call{byReplicator, awaited, awaited, flushNow} }
	for name, calls := range map[string][]call{
		"a node without peers never wakes the replicator":    {{byLocalCaller, false, false, flushLater}, {byQuorumCaller, false, false, flushLater}},
		"a burst of local writes wakes the replicator once":  {local(wakeReplicator), local(flushLater), turn(false), local(wakeReplicator)},
		"requests in sequence are sent at once":              {quorum(flushNow), turn(false), quorum(flushNow)},
		"requests wait behind a request in flight":           {quorum(flushNow), quorum(flushLater), quorum(flushLater)},
		"the replicator's requests are in flight too":        {quorum(flushNow), quorum(flushLater), turn(true), quorum(flushLater), turn(true), turn(false), quorum(flushNow)},
		"a request doesn't wait for a woken replicator":      {local(wakeReplicator), quorum(flushNow)},
		"a local write doesn't wait for a request in flight": {quorum(flushNow), quorum(flushLater), {byLocalCaller, true, true, wakeReplicator}},
		"a quorum that is met at once counts as local":       {{byQuorumCaller, true, false, wakeReplicator}, quorum(flushNow)},
	} {
		var b batching
		for i, c := range calls {
			require.Equal(t, c.want, b.next(c.by, c.unsent, c.awaited), "%s: call %d", name, i)
		}
	}
}
