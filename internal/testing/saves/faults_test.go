package saves_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// audit records what the callers know about one meter.
type audit struct {
	sent, highest int
	answered      map[int]bool // the totals with which increments were answered
}

// load increments and reads meters until the result is called. It fails the test if a total goes back, or if
// two increments get the same one. The result then checks the totals with which the meters end.
func (w *town) load() (finish func()) {
	const meters, callersEach = 6, 2
	var isOver bool
	var violation string
	audits, sys := make([]audit, meters), w.office.System()
	for caller := range meters * callersEach {
		i := caller % meters
		a, id, random := &audits[i], fmt.Sprint("m", i), w.Rand(fmt.Sprint("caller", caller))
		a.answered = map[int]bool{}
		ref := w.ref(id)
		w.office.Go(func() {
			// The later meters rest for long enough to be passivated.
			for !isOver && await.Sleep(context.Background(), sys, time.Duration(random.IntN(1000+400*i*i))*time.Millisecond) == nil {
				o, least := order{Add: min(random.IntN(4), 1)}, a.highest
				if random.IntN(8) == 0 {
					o.After = time.Second // so that the meter lingers in a move
				}
				a.sent += o.Add
				r, err := actor.Ask(context.Background(), ref, o)
				if err != nil {
					continue
				}
				if violation == "" && (r.Total < least+o.Add || o.Add > 0 && a.answered[r.Total]) {
					violation = fmt.Sprintf("at %v, %s answers %d to %+v, after it has answered %d", w.Elapsed(), id, r.Total, o, a.highest)
				}
				a.highest, a.answered[r.Total] = max(a.highest, r.Total), a.answered[r.Total] || o.Add > 0
			}
		})
	}
	return func() {
		isOver = true
		w.Run(20 * time.Second)
		w.require(violation == "", "%s", violation)
		w.require(audits[0].highest > 0, "no increment has succeeded")
		w.blackOut()
		for i, a := range audits {
			total := w.read(fmt.Sprint("m", i))
			w.require(a.highest <= total && total <= a.sent, "m%d reads %d after %d increments, and has answered %d", i, total, a.sent, a.highest)
		}
	}
}

// Without backups, answers survive any number of faults at once.
func TestRandomFaultsLoseNoAnswerWithoutBackups(t *testing.T) {
	inTown(t, 4, []mode{inTable, inDatabase}, func(w *town) {
		w.config.PassivateAfter = 2 * time.Second
		w.open(3)
		finish := w.load()
		faults := simtest.DrawSwarm(w.Rand("faults"))
		faults.Leave = 15 * time.Second
		w.SetSwarm(faults)
		w.Chaos(40*time.Second, w.hosts...)
		finish()
	})
}

// With backups, they survive the loss of one host at a time, whatever the store does meanwhile.
func TestRandomFaultsLoseNoAnswerWithBackups(t *testing.T) {
	inTown(t, 4, []mode{inTableWithBackups, inDatabaseWithBackups}, func(w *town) {
		random := w.Rand("faults")
		upTo := func(d time.Duration) time.Duration { return time.Millisecond + time.Duration(random.Int64N(int64(d))) }
		w.config.PassivateAfter = []time.Duration{2 * time.Second, 0}[random.IntN(2)]
		w.open(3)
		finish := w.load()
		drawn, faults := simtest.DrawSwarm(random), w.Swarm()
		faults.RequestLost, faults.AnswerLost, faults.RequestLate = drawn.RequestLost, drawn.AnswerLost, drawn.RequestLate
		faults.DiskSlow, faults.DiskDoubt, faults.DiskLate = drawn.DiskSlow, drawn.DiskDoubt, drawn.DiskLate
		w.SetSwarm(faults)
		for range 2 {
			if random.IntN(2) == 0 {
				w.outage(upTo(25 * time.Second))
			}
			w.Run(upTo(5 * time.Second))
			victim := w.hosts[random.IntN(len(w.hosts))]
			switch random.IntN(4) {
			case 0:
				w.Crash(victim)
			case 1:
				w.PowerOff(victim)
			case 2:
				w.Pause(victim, upTo(25*time.Second))
			case 3:
				w.stop(victim)
			}
			w.Run(30 * time.Second)
			w.Restart(victim)
			w.settle()
		}
		w.Heal()
		finish()
	})
}
