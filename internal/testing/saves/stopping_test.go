package saves_test

import (
	"context"
	"testing"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/sharding"
)

// lazyMeter allocates its state on the first use. A negative order stops it, which takes lastCall.
type lazyMeter struct {
	state    *dial
	lastCall time.Duration
}

func (m *lazyMeter) WarmState() handoff.State { return handoff.Of(&m.state) }

func (m *lazyMeter) Receive(ctx *actor.Context, o order) {
	switch {
	case o.Delete:
		sharding.Delete(ctx)
	case o.Add < 0:
		ctx.Stop(ctx.Self())
	case o.Add > 0 && m.state == nil:
		m.state = &dial{o.Add}
	case o.Add > 0:
		m.state.Total += o.Add
	}
	r := reading{Host: ctx.System().Addr()}
	if m.state != nil {
		r.Total = m.state.Total
	}
	actor.Reply(ctx, o, r)
}

func (m *lazyMeter) PostStop(ctx *actor.Context) {
	sys := ctx.System()
	actor.Await(ctx, func(c context.Context) (any, error) { return nil, await.Sleep(c, sys, m.lastCall) }, func(any, error) {})
}

func (w *town) useLazyMeters(lastCall time.Duration) {
	w.dialType = troupe.Named[*dial]("Dial")
	w.factory = func(*troupe.Entity) actor.Receiver[order] { return &lazyMeter{lastCall: lastCall} }
}

func TestASlowPostStopDelaysNoAnswerAndLosesNoMessage(t *testing.T) {
	for _, roles := range [][]string{nil, {withoutSave}} {
		inTown(t, 1, []mode{inDatabase, inDatabaseWithBackups}, func(w *town) {
			w.useLazyMeters(3 * time.Second)
			w.open(2, roles...)
			w.must("gas", order{})
			began := w.Elapsed()
			w.must("gas", order{Add: -1})
			w.require(w.Elapsed()-began < time.Second, "the answer has waited for PostStop")
			w.Run(time.Second)
			w.tell("gas", order{Add: 1})
			w.expect("gas", 1)
		})
	}
}

func TestAStateMayBeANilPointer(t *testing.T) {
	inTown(t, 1, []mode{inDatabase, inDatabaseWithBackups}, func(w *town) {
		w.useLazyMeters(0)
		w.open(2)
		w.expect("gas", 0)
		w.must("gas", order{Add: 1})
		w.must("water", order{Add: 1})
		w.must("water", order{Delete: true})
		w.stop(w.hosts...)
		w.blackOut()
		w.expect("gas", 1)
		w.expect("water", 0)
	})
}

func TestADeletionOnAHostWithoutTheSettingReachesTheStore(t *testing.T) {
	inTown(t, 1, []mode{inTableWithBackups}, func(w *town) {
		w.open(2)
		w.must("gas", order{Add: 5})
		w.must("water", order{Add: 5})
		w.replaceHosts(withoutSave)
		w.must("gas", order{Delete: true})
		w.must("water", order{Delete: true})
		w.Run(time.Second)
		w.must("water", order{Add: 1})
		w.replaceHosts()
		w.require(!w.table.rows["gas"].exists && w.table.rows["water"].total == 1, "the table has %v", w.table.rows)
	})
}
