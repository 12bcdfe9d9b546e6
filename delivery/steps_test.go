package delivery_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

// askWhileBusy asks the book to store request, and lets that append fail with fault. The book has a backlog
// at that time, so it shares the append if it can.
func (o *office) askWhileBusy(request asksToStore, fault persistencetest.Fault) error {
	o.faults.FailNext(1, persistencetest.OpAppend, persistencetest.Slow(o.sys.Clock(), time.Second))
	o.request(1)
	o.faults.FailNext(1, persistencetest.OpAppend, fault)
	result := make(chan error)
	go func() {
		_, err := actor.Ask(o.t.Context(), o.books.Ref("main"), request)
		result <- err
	}()
	synctest.Wait()
	o.request(1)
	return <-result
}

func TestAnAskersSecondStepIsStoredOnce(t *testing.T) {
	for name, c := range map[string]struct {
		first int // the amount of the first step, which isn't stored if it is negative
		fault persistencetest.Fault
		want  []int
	}{
		"the failed append is kept":            {-1, persistencetest.DoubtKept(), []int{7}},
		"the failed append is lost":            {-1, persistencetest.DoubtLost(), []int{7}},
		"it is lost after a stored first step": {1, persistencetest.DoubtLost(), []int{1, 7}},
		"it is kept after a stored first step": {1, persistencetest.DoubtKept(), []int{1, 7}},
	} {
		t.Run(name, func(t *testing.T) {
			inOffice(t, func(t *testing.T, o *office) {
				p, _ := o.producerFor(o.books)
				d := o.send(p, "main", c.first)
				d.Confirm()
				second := asksToStore{holds: held(d).(holds)}
				second.amount = 7
				require.Error(t, o.askWhileBusy(second, c.fault))
				time.Sleep(time.Minute) // the book restarts
				for range 2 {
					reply, err := actor.Ask(t.Context(), o.books.Ref("main"), second)
					if err != nil {
						require.ErrorIs(t, err, persistence.ErrRepeated)
					} else {
						require.Equal(t, 7, reply)
					}
				}
				o.tell(settles{&d, 8})
				require.NoError(t, p.Close(t.Context()))
				o.requireEntries(append(c.want, 8)...)
			})
		})
	}
}

// The consumer is the sender of such a command, but unlike a forwarder, it doesn't confirm after a reply.
func TestADuplicateFromTheConsumerIsConfirmedEvenIfItHasAReply(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		o := openOffice(t, w, "events")
		wrap := func(d parcel) any { return asksToStore{holds: held(d).(holds)} }
		books := testkit.Must(sharding.Start(o.cluster, sharding.Config[any]{
			Name: "replying", Options: []actor.SpawnOption{testkit.Must(delivery.AcceptAs(o.sys, delivery.ConsumerConfig{}, wrap))},
			New: func(e *sharding.Entity) actor.Receiver[any] {
				return persistence.New(book{}, persistence.Config[entries]{ID: e.ID(), Journal: o.store, Epoch: e.Epoch(), RememberCommands: 1})
			},
		}))
		o.books = books
		p, _ := o.producerFor(books)
		require.NoError(t, p.Send(t.Context(), "main", 1))
		synctest.Wait()
		o.restartBook()
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1)
	})
}

// Decide may take another path in the state that the second step has left, so it must not see the delivery again.
func TestADeliveryIsNotDecidedAgainAfterItsSecondStepIsStored(t *testing.T) {
	for name, store := range map[string]func(*office, parcel){
		"asked": func(o *office, d parcel) {
			second := asksToStore{holds: held(d).(holds)}
			second.amount = 7
			testkit.Must(actor.Ask(o.t.Context(), o.books.Ref("main"), second))
		},
		"with a copy of the id": func(o *office, d parcel) { o.tell(copies{d.CommandID(), 7}) },
	} {
		t.Run(name, func(t *testing.T) {
			inOffice(t, func(t *testing.T, o *office) {
				o.remembered = 1
				p, _ := o.producerFor(o.books)
				store(o, o.send(p, "main", -1))
				o.restartBook()
				if name != "asked" && !o.durable { // such a copy doesn't show to which entity it was delivered
					o.expect(-1).Confirm()
				}
				o.probe.ExpectNoMessage(time.Minute)
				require.NoError(t, p.Close(t.Context()))
				o.requireEntries(7)
			})
		})
	}
}
