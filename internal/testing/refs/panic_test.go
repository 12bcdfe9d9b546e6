package refs_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// This file checks that an ask which stays open after a panic names the panic in its timeout.

func takesNoAsks(kind refKind, _ bool) bool { return kind.silent }

// causeOfPanic returns what the sender reads about a panic. A gateway hides the text from its
// clients, because it may contain other users' data.
func (d *depot) causeOfPanic() string {
	if d.senderIsClient {
		return "see the log of the cluster"
	}
	return "panic: a bug"
}

// requireNamedPanic checks that err is an ordinary timeout that mentions the panic in its text but
// doesn't wrap it.
func (d *depot) requireNamedPanic(err error) {
	require.ErrorIs(d.T(), err, actor.ErrTimeout)
	require.ErrorContains(d.T(), err, "deadline exceeded): its handler has failed: "+d.causeOfPanic())
	require.NotErrorAs(d.T(), err, new(*actor.PanicError))
	require.False(d.T(), troupe.NotDone(err))
	require.Equal(d.T(), troupe.Statuses{}.Of(actor.ErrTimeout), troupe.Statuses{}.Of(err))
}

// askForPanic sends the request that makes its handler panic, and returns the error of the ask.
func (d *depot) askForPanic(to actor.Ref[Parcel]) (err error) {
	d.sender.Do(func() { _, err = actor.Ask(context.Background(), to, Parcel{N: panicParcel}) })
	return err
}

// spawnOn starts an actor in a process.
func (d *depot) spawnOn(p process, name string, a actor.Actor) actor.Ref[Parcel] {
	var pid actor.PID
	var err error
	p.Do(func() { pid, err = p.System().Spawn(name, func() actor.Actor { return a }) })
	require.NoError(d.T(), err)
	return actor.Narrow[Parcel](pid)
}

func TestTheTimeoutOfAnAskThatStayedOpenNamesThePanic(t *testing.T) {
	forEachCall(t, takesNoAsks, func(_ *simtest.World, d *depot, _ bool) {
		d.call.readsSender = true
		d.requireNamedPanic(d.askForPanic(d.to))
	})
}

func TestTheTimeoutOfAskThenNamesThePanic(t *testing.T) {
	forEachCall(t, takesNoAsks, func(_ *simtest.World, d *depot, _ bool) {
		d.call.readsSender = true
		var result error
		asker := d.spawnOn(d.sender, "asker", actor.Func(func(ctx *actor.Context) {
			actor.AskThen(ctx, d.to, Parcel{N: panicParcel}, func(_ bool, err error) { result = err })
		}))
		d.sender.Do(func() { asker.Tell(Parcel{}) })
		d.await("the ask has ended", func() bool { return result != nil })
		d.requireNamedPanic(result)
	})
}

func TestAForwardedAskStaysOpenAfterAPanicOnAnotherNode(t *testing.T) {
	skips := func(kind refKind, client bool) bool { return kind.silent || kind.local && !client }
	forEachCall(t, skips, func(_ *simtest.World, d *depot, _ bool) {
		d.requireNamedPanic(d.askForPanic(d.spawnOn(d.sender, "forwarder", forwarder{d.to.PID()})))
	})
}

func TestAPanicIsNamedAcrossARelayBetweenZones(t *testing.T) {
	for _, forwarded := range []bool{false, true} {
		simtest.Run(t, 1, func(w *simtest.World) {
			d := zonedDepot(w, 0)
			f, entrance := w.Nodes()[0], w.Nodes()[1]
			w.Partition(w.Side(f), w.Side(entrance))
			w.Run(8 * time.Second)
			to := d.to
			if forwarded {
				to = d.spawnOn(d.sender, "forwarder", forwarder{d.to.PID()})
			}
			d.call.readsSender = !forwarded
			d.requireNamedPanic(d.askForPanic(to))
		})
	}
}
