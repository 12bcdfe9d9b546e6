package service_test

import (
	"context"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func selecting(tag string, mayMiss bool) troupe.ProjectionConfig {
	return troupe.ProjectionConfig{MayMissDeleted: mayMiss, Projection: projection.Config{Filter: persistence.Filter{Tag: tag}}}
}

var allLayouts = map[string]layout{
	"one store": {}, "a second journal": {ownJournal: true}, "the host has no main store": {ownJournal: true, hostLacksStore: true},
}

func TestAHostIgnoresAProjectionOfAnotherTagOnOtherNodes(t *testing.T) {
	for title, stores := range allLayouts {
		t.Run(title, func(t *testing.T) {
			runDivided(t, stores, func(d *divided) {
				reports := d.start("reports", "reports", withProjection(selecting("billing", false)))
				time.Sleep(time.Minute)
				d.stop(reports)
				d.change("closed", 10, 0)
				d.change("busy", 1, 1, 1, 1, 1, 1, 1, 1)
				require.False(d.t, d.hasFirstEvent("closed") || d.hasFirstEvent("busy"))
			})
		})
	}
}

// The first record has no tag, like one of Troupe 0.11.
func TestAHostNoticesThatTheRecordOfAProjectionHasGainedATag(t *testing.T) {
	runDivided(t, layout{}, func(d *divided) {
		d.stop(d.start("outdated", "reports", withProjection(troupe.ProjectionConfig{})))
		d.change("ada", 10, 0)
		require.True(d.t, d.hasFirstEvent("ada"))
		d.down.Store(true)
		d.stop(d.start("updated", "reports", withProjection(selecting("billing", false))))
		d.change("bert", 10, 0)
		time.Sleep(time.Minute)
		require.False(d.t, d.hasFirstEvent("ada") || d.hasFirstEvent("bert"))
	})
}

// countDeletions returns a handler that counts the deletion events.
func countDeletions(count *atomic.Int32) func(context.Context, []projection.Event) error {
	return func(_ context.Context, events []projection.Event) error {
		for _, e := range events {
			if e.Value == (persistence.Deleted{}) {
				count.Add(1)
			}
		}
		return nil
	}
}

func TestAnErasureReachesAProjectionOnOtherNodesAfterItsEventsWereDeleted(t *testing.T) {
	for title, stores := range allLayouts {
		for _, mayMiss := range []bool{false, true} {
			t.Run(title+", MayMissDeleted "+strconv.FormatBool(mayMiss), func(t *testing.T) {
				runDivided(t, stores, func(d *divided) {
					var deletions atomic.Int32
					d.start("reports", "reports", func(_ *divided, n *troupe.Node, accounts *troupe.Entities[Command]) error {
						cfg := selecting("large", mayMiss)
						cfg.Role = "reports"
						_, err := troupe.Projection(n, "archive", accounts, countDeletions(&deletions), cfg)
						return err
					})
					time.Sleep(time.Minute)
					d.change("ada", largeChange, 1, 1, 1, 1, 1, 1, 1, 1, 1)
					d.change("bert", 1, 1, 1, 1, 1, 1, 1, 1, 1, 1)
					time.Sleep(time.Minute)
					require.False(d.t, d.hasFirstEvent("ada"))
					d.change("ada", 0)
					d.change("bert", 0)
					time.Sleep(time.Minute)
					require.EqualValues(d.t, 1, deletions.Load())
				})
			})
		}
	}
}

// taggedStates is a durable state that tags large changes, and that a change of 0 deletes.
type taggedStates struct {
	persistence.StateEffects[Account]
}

func (b taggedStates) Decide(s Account, command Command) persistence.Effect[Account, Account] {
	by := command.(Change).By
	s.Balance += by
	switch by {
	case 0:
		return persistence.Reply(b.Delete(), command, Account{})
	case largeChange:
		return persistence.Reply(b.Persist(s).Tag("large"), command, s)
	}
	return persistence.Reply(b.Persist(s), command, s)
}

// An id may be used again after its erasure, perhaps by another customer.
func TestAnErasureTakesOverOnlyTheDroppedTagsSinceTheLastErasure(t *testing.T) {
	for _, mayMiss := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d := &divided{t: t}
			var deletions atomic.Int32
			n := troupetest.Start(t, func(n *troupe.Node) error {
				require.NoError(t, register(n))
				d.accounts = troupe.Must(troupe.DurableState(n, "account", taggedStates{}))
				_, err := troupe.Projection(n, "archive", d.accounts, countDeletions(&deletions), selecting("large", mayMiss))
				return err
			})
			for i, life := range []struct{ first, changes, want int }{
				{largeChange, 40, 1}, {1, 2, 1}, {1, 40, 1}, {largeChange, 40, 2}, {largeChange, 40, 3}, {1, 40, 3},
			} {
				d.change("ada", life.first)
				for range life.changes {
					time.Sleep(100 * time.Millisecond)
					d.change("ada", 1)
				}
				n.Restart()
				_, err := actor.Ask(t.Context(), d.accounts.Ref("ada"), Change{})
				require.NoError(t, err)
				time.Sleep(10 * time.Second)
				require.EqualValues(t, life.want, deletions.Load(), "after life %d", i+1)
			}
		})
	}
}
