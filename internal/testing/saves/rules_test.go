package saves_test

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/stopping/shutdown"
	"github.com/troupe-go/troupe/sharding/remember"
	"github.com/troupe-go/troupe/testkit/simtest"
)

func TestAStateOutlivesAPassivationAndAStopOfAllHosts(t *testing.T) {
	inTown(t, 1, allModes, func(w *town) {
		w.config.PassivateAfter = 2 * time.Second
		w.open(2)
		w.must("gas", order{Add: 1})
		w.Run(5 * time.Second)
		w.must("gas", order{Add: 2})
		w.stop(w.hosts...)
		w.blackOut()
		w.expect("gas", 3)
	})
}

func TestWithoutASecondNodeAnAnswerWaitsForTheStore(t *testing.T) {
	inTown(t, 1, tables, func(w *town) {
		w.open(1)
		w.must("gas", order{Add: 1})
		w.require(w.table.rows["gas"].total == 1, "the table has %v", w.table.rows)
	})
}

func TestTheLastHostHandlesAMessageWhoseEntityIsStillLoading(t *testing.T) {
	inTown(t, 2, tables, func(w *town) {
		w.open(1)
		w.must("gas", order{})
		w.table.service.Latency = 500 * time.Millisecond
		for i := range 12 {
			w.tell(strconv.Itoa(i), order{Add: 1})
		}
		w.Run(100 * time.Millisecond)
		w.stop(w.hosts...)
		w.require(len(w.table.rows) == 12, "the table has %v", w.table.rows)
	})
}

func TestAFailedLoadFailsAsksAndKeepsTells(t *testing.T) {
	inTown(t, 1, tables, func(w *town) {
		w.table.rows["gas"] = row{total: 5, version: 1, exists: true}
		w.open(2)
		w.outage(5 * time.Second)
		w.tell("gas", order{Add: 1})
		r, err := w.ask("gas", order{Add: 10})
		w.require(err != nil && strings.Contains(err.Error(), "can't be loaded"), "the answer is %v, %v", r, err)
		w.Run(15 * time.Second)
		w.expect("gas", 6)
	})
}

func TestAStoreThatPanicsOrExitsOnlyFailsItsCall(t *testing.T) {
	inTown(t, 1, []mode{inTable}, func(w *town) {
		w.open(1)
		w.must("gas", order{Add: 1})
		w.table.before = func(context.Context, *actor.System, statement) error {
			w.table.before = nil
			panic("a bug in the driver")
		}
		w.must("gas", order{Add: 1})
		w.table.before = func(context.Context, *actor.System, statement) error {
			w.table.before = nil
			runtime.Goexit()
			return nil
		}
		w.must("gas", order{Add: 1})
		w.require(w.table.rows["gas"].total == 3, "the table has %v", w.table.rows)
	})
}

func TestRequestedEntitiesAreLoadedFirstAndFewAtATime(t *testing.T) {
	const meters = 1000
	inTown(t, 1, []mode{inTable}, func(w *town) {
		w.config.Remember, w.config.Shards = remember.InCluster, 1
		w.open(2)
		w.addToAll(meters)
		var loads []string
		calls, most := 0, 0
		w.table.before = func(ctx context.Context, sys *actor.System, s statement) error {
			loads, calls = append(loads, s.id), calls+1
			most = max(most, calls)
			defer func() { calls-- }()
			return await.Sleep(ctx, sys, 2*time.Second)
		}
		w.Run(3 * time.Second) // the other host learns which entities are remembered
		w.Crash(w.must("0", order{}))
		w.Until("the new host has queued loads", time.Minute, simtest.That(func() bool { return len(loads) > 0 }))
		w.Run(1500 * time.Millisecond)
		w.expect("999", 1) // the last in the order of ids
		w.require(slices.Index(loads, "999") < 300, "the requested entity had load number %d", slices.Index(loads, "999"))
		w.require(most == 256, "%d loads were in progress at once", most)
	})
}

func TestAnswersShareSavesAndToldChangesAreNoticed(t *testing.T) {
	inTown(t, 1, []mode{inTable}, func(w *town) {
		w.open(1)
		for range 50 {
			w.tell("gas", order{Add: 1, Announces: true})
		}
		w.Run(500 * time.Millisecond)
		w.require(len(w.announced) == 50 && w.table.writes < 10, "%d writes for %v", w.table.writes, w.announced)
		w.tell("gas", order{Add: 1})
		w.Run(1500 * time.Millisecond)
		w.require(w.table.rows["gas"].total == 51, "the table has %v", w.table.rows)
	})
}

func TestAPanicUndoesOnlyItsOwnChange(t *testing.T) {
	inTown(t, 1, tables, func(w *town) {
		w.open(2)
		w.must("gas", order{Add: 1})
		_, err := w.ask("gas", order{Add: 10, Panics: true})
		w.require(err != nil, "the order has succeeded")
		w.expect("gas", 1)
	})
}

func TestAStateFailsTogetherWithItsOutputs(t *testing.T) {
	inTown(t, 1, []mode{inTable, inDatabase}, func(w *town) {
		w.open(1)
		w.must("gas", order{Add: 1})
		w.outage(10 * time.Second)
		_, err := w.ask("gas", order{Add: 10, Announces: true})
		w.require(err != nil && strings.Contains(err.Error(), "can't be saved"), "the error is %v", err)
		w.Run(20 * time.Second)
		w.expect("gas", 1)
		w.require(w.announced == nil && w.dropped() == 1, "%v are announced, and %d states dropped", w.announced, w.dropped())
	})
}

func TestASaveWhoseAnswerIsLostIsNoConflict(t *testing.T) {
	inTown(t, 1, []mode{inTable}, func(w *town) {
		w.open(1)
		w.must("gas", order{Add: 1})
		w.table.after = func(context.Context, *actor.System, statement) error {
			w.table.after = nil
			return errors.New("the connection was reset")
		}
		w.must("gas", order{Add: 1})
		w.require(w.table.rows["gas"].total == 2, "the table has %v", w.table.rows)
	})
}

// The other writer's increment has led to the same value, and must not count for both.
func TestAnotherWritersChangeIsAConflict(t *testing.T) {
	inTown(t, 1, []mode{inTable}, func(w *town) {
		w.open(1)
		w.must("gas", order{Add: 1})
		w.table.rows["gas"] = row{total: 2, version: 9, exists: true}
		r, err := w.ask("gas", order{Add: 1})
		w.require(err != nil, "the answer is %v", r)
		w.expect("gas", 2)
	})
}

func TestAnAnsweredStateOutlastsAnOutageACrashAndAMove(t *testing.T) {
	inTown(t, 2, []mode{inTableWithBackups, inDatabaseWithBackups}, func(w *town) {
		w.config.PassivateAfter = 10 * time.Second
		w.open(3)
		w.must("gas", order{})
		w.outage(90 * time.Second)
		w.Crash(w.must("gas", order{Add: 1}))
		w.Run(40 * time.Second)
		w.stop(w.must("gas", order{Add: 1}))
		w.Run(70 * time.Second) // nothing starts the entity again
		w.blackOut()
		w.expect("gas", 2)
	})
}

func TestAnAnsweredStateWinsAConflict(t *testing.T) {
	inTown(t, 1, []mode{inTableWithBackups}, func(w *town) {
		w.open(2)
		w.must("gas", order{Add: 1})
		w.table.rows["gas"] = row{total: 77, version: 9, exists: true}
		w.Run(3 * time.Second)
		w.require(w.table.rows["gas"].total == 1, "the table has %v", w.table.rows)
	})
}

func TestAHostThatIsCutOffOverwritesNothing(t *testing.T) {
	inTown(t, 1, []mode{inTableWithBackups}, func(w *town) {
		w.open(3)
		host := w.must("gas", order{Add: 1})
		w.Partition([]*simtest.Node{host}, slices.DeleteFunc(slices.Clone(w.Nodes()), func(n *simtest.Node) bool { return n == host }))
		w.table.rows["gas"] = row{total: 77, version: 9, exists: true} // as if a new owner had saved
		w.Run(3 * time.Second)
		w.require(w.table.rows["gas"].total == 77, "the table has %v", w.table.rows)
	})
}

// limitWrites makes the table accept one save after the other.
func (w *town) limitWrites(each time.Duration) {
	var free time.Duration
	w.table.before = func(ctx context.Context, sys *actor.System, s statement) error {
		if !s.isSave {
			return nil
		}
		free = max(free, w.Elapsed()) + each
		return await.Sleep(ctx, sys, free-w.Elapsed())
	}
}

func TestWriteBehindStaysCloseToASlowStore(t *testing.T) {
	const meters = 1000 // the table needs 10 s for them
	inTown(t, 1, []mode{inTableWithBackups}, func(w *town) {
		w.limitWrites(10 * time.Millisecond)
		w.open(2)
		w.addToAll(meters)
		w.Run(6 * time.Second)
		w.require(len(w.table.rows) == meters, "the table has %d rows", len(w.table.rows))
	})
}

func TestAStopWaitsWhileSavesSucceed(t *testing.T) {
	const meters = 150
	inTown(t, 1, []mode{inTableWithBackups}, func(w *town) {
		w.config.HandOffTimeout = time.Second
		w.limitWrites(40 * time.Millisecond)
		w.open(2)
		w.addToAll(meters)
		w.stop(w.hosts...)
		w.require(len(w.table.rows) == meters, "the table has %d rows", len(w.table.rows))
	})
}

func TestAStopWaitsForASaveThatIsOnlySlow(t *testing.T) {
	inTown(t, 1, tables, func(w *town) {
		w.open(2)
		w.must("gas", order{})
		w.limitWrites(9500 * time.Millisecond) // longer than HandOffTimeout
		w.tell("gas", order{Add: 1})
		w.Run(100 * time.Millisecond)
		w.stop(w.hosts...)
		w.require(w.table.rows["gas"].total == 1, "the table has %v", w.table.rows)
	})
}

func TestHostsThatStopTogetherNameWhatIsUnsaved(t *testing.T) {
	inTown(t, 3, []mode{inTableWithBackups}, func(w *town) {
		w.open(3)
		w.must("gas", order{})
		w.outage(0)
		w.must("gas", order{Add: 1})
		var budgets []*shutdown.Budget
		for _, n := range w.hosts {
			budgets = append(budgets, access.System(n.System()).Budget)
		}
		w.stop(w.hosts...)
		namesIt := func(b *shutdown.Budget) bool { return strings.Contains(strings.Join(b.CutOff(), ""), `"gas"`) }
		w.require(slices.ContainsFunc(budgets, namesIt), "no host's Stop names the entity")
	})
}

func TestALingeringEntityIsSavedBeforeTheLastHostStops(t *testing.T) {
	inTown(t, 2, tables, func(w *town) {
		w.open(1 + int(w.Seed()%2))
		w.must("gas", order{Add: 1})
		w.table.service.Latency = 500 * time.Millisecond
		w.tell("gas", order{Add: 1, After: 3 * time.Second})
		w.Run(100 * time.Millisecond)
		w.stop(w.hosts...)
		w.require(w.table.rows["gas"].total == 2, "the table has %v", w.table.rows)
	})
}

func TestOnlyAnEmptyNewStateStaysUnwritten(t *testing.T) {
	inTown(t, 1, tables, func(w *town) {
		w.open(2)
		w.must("empty", order{})
		w.initial = dial{Total: 7}
		w.must("preset", order{})
		w.must("refused", order{Delete: true})
		w.stop(w.hosts...)
		w.require(len(w.table.rows) == 1 && w.table.rows["preset"].total == 7, "the table has %v", w.table.rows)
	})
}

func TestDeleteResetsTheStateAndALaterChangeBeginsANewOne(t *testing.T) {
	inTown(t, 1, allModes, func(w *town) {
		w.initial = dial{Total: 100}
		w.open(2)
		w.must("gas", order{Add: 1})
		w.must("water", order{Add: 1})
		w.Run(3 * time.Second)
		w.must("gas", order{Delete: true})
		w.office.Do(func() {
			w.ref("water").Tell(order{Delete: true})
			w.ref("water").Tell(order{Add: 5})
		})
		w.expect("water", 105)
		w.stop(w.hosts...)
		w.require(!w.table.rows["gas"].exists, "the table has %v", w.table.rows)
		w.initial = dial{Total: 200}
		w.blackOut()
		w.expect("gas", 200)
		w.expect("water", 105)
	})
}

func TestADeletionSurvivesACrashInItsCopy(t *testing.T) {
	inTown(t, 1, []mode{inTableWithBackups}, func(w *town) {
		w.open(3)
		w.must("gas", order{Add: 1})
		w.Run(3 * time.Second)
		w.outage(5 * time.Second)
		w.Crash(w.must("gas", order{Delete: true}))
		w.Run(40 * time.Second)
		w.require(w.table.rows["gas"] == row{version: 2}, "the table has %v", w.table.rows)
	})
}

func TestTheSettingIsTurnedOnOffAndOnAgain(t *testing.T) {
	inTown(t, 1, tables, func(w *town) {
		w.open(2, withoutSave)
		for _, roles := range [][]string{nil, {withoutSave}, nil} {
			w.must("gas", order{Add: 1})
			w.replaceHosts(roles...)
		}
		w.Run(time.Second)
		w.require(w.table.rows["gas"].total == 3, "the table has %v", w.table.rows)
	})
}

func TestAStateFromAColdStartLosesAgainstTheStoredOne(t *testing.T) {
	inTown(t, 1, tables, func(w *town) {
		w.table.rows["gas"] = row{total: 50, version: 1, exists: true}
		w.open(1, withoutSave)
		w.must("gas", order{Add: 1})
		w.replaceHosts()
		w.expect("gas", 50)
		w.require(w.dropped() == 1, "%d states are counted as dropped", w.dropped())
	})
}

func TestEvictedEntitiesKeepTheirStates(t *testing.T) {
	inTown(t, 1, tables, func(w *town) {
		w.config.EntitiesMax, w.config.Shards = 4, 1
		w.open(2)
		w.addToAll(60)
		w.addToAll(60)
		for i := range 60 {
			w.expect(strconv.Itoa(i), 2)
		}
	})
}

// An error of the stop would hide the downing from cluster.Runner, which would then neither restart the node nor
// exit with the code of a downed one.
func TestADownedHostDoesNotBlameItsStopForWhatIsUnsaved(t *testing.T) {
	inTown(t, 2, []mode{inTable}, func(w *town) {
		w.open(3)
		host := w.must("gas", order{Add: 1})
		budget := access.System(host.System()).Budget
		w.limitWrites(time.Minute)
		w.tell("gas", order{Add: 1, Announces: true})
		w.Run(100 * time.Millisecond)
		host.Do(func() { _ = host.Cluster().Down(host.Addr()) })
		w.Until("the host has stopped", time.Minute, simtest.That(func() bool { return !host.Alive() }))
		w.require(len(budget.CutOff()) == 0, "the stop reports %q", budget.CutOff())
		w.expect("gas", 1)
	})
}
