package scenarios_test

import (
	"math/rand/v2"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/appends"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// shareAppends draws the tallies' CommandsPerAppend, and begins to count the commands that share an
// append. It must be called before a tally starts.
func (l *ledger) shareAppends() {
	l.commandsPerAppend, l.shared = appends.DrawSetting(l.w.Rand("commands per append")), map[string]int{}
	l.w.OnAppend(func(a simtest.Appended) {
		if len(a.Events) == 0 || a.Events[0].Name != "simtest.added.v1" {
			return
		}
		if len(a.Events) > max(1, l.commandsPerAppend) {
			l.w.Failf("%d commands share an append of %s, but CommandsPerAppend is %d", len(a.Events), a.ID, l.commandsPerAppend)
		}
		l.shared[a.ID] += len(a.Events) - 1
	})
}

// burst sends a few puts and looks to the tally id at the same moment, from the node n. It returns
// when all puts are acknowledged.
func (l *ledger) burst(n *simtest.Node, r *rand.Rand, id string, ask asking) {
	var done actor.Latch
	left := 3 + r.IntN(4)
	for range left {
		looks := r.IntN(4) == 0
		n.Go(func() {
			if looks {
				l.look(id, ask)
			} else {
				l.put(n, id, ask)
			}
			left--
			if left == 0 {
				done.Open()
			}
		})
	}
	n.Executor().Wait(&done)
}

// tellInOrder sends a few puts to the local tally id, without waiting for answers. They may be lost,
// but the audit checks that those in the journal have kept their order.
func (l *ledger) tellInOrder(r *rand.Rand, id string, ref actor.Ref[command]) {
	for range 2 + r.IntN(4) {
		l.lastOp++
		l.puts[id] = append(l.puts[id], putting{op: l.lastOp, from: l.w.Elapsed(), to: never, told: true})
		ref.Tell(put{Op: l.lastOp})
	}
}

// requireOrder checks the puts of [ledger.tellInOrder]. after holds the state after each stored
// operation.
func (l *ledger) requireOrder(id string, after map[uint64]result) {
	var previous result
	for _, p := range l.puts[id] {
		if r, stored := after[p.op]; stored && p.told {
			require.Greater(l.w.T(), r.Len, previous.Len, "operation %d of %s has overtaken an earlier one", p.op, id)
			previous = r
		}
	}
}

// requireSharing waits until commands for each of the tallies ids have shared an append, unless the
// setting is off. The clients must still be sending bursts.
func (l *ledger) requireSharing(ids ...string) {
	for _, id := range ids {
		l.w.Until("commands for "+id+" share an append", 5*time.Minute,
			simtest.That(func() bool { return l.commandsPerAppend == 0 || l.shared[id] > 0 }))
		l.w.Sometimes("a command for "+id+" shares an append", l.shared[id])
	}
}
