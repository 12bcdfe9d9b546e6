package bookkeeping

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// The persistence ids of the tills that receive deliveries.
const (
	originsInEventsID   = "till/origins in events"
	originsInSnapshotID = "till/origins in a snapshot"
	originsOfDurableID  = "till/origins of a durable state"
	originsOfDeletedID  = "till/origins after a deletion"
)

// delivered returns a payment with a copy of a delivery's id, as package delivery makes it.
func delivered(storedKey, origin string, number uint64) pay {
	return pay{id: persistence.CommandID{Key: storedKey + "\x1ftroupe:" + origin, Number: number}, amount: 1}
}

// deliveries has an id of each kind of producer: for entities or not, and durable or not.
var deliveries = []pay{
	delivered("payments", "64000000000000aa", 50), delivered("troupe.delivery", "76000000000000aa", 50),
	delivered("jobs/7", "6400000000000007", 0), delivered("troupe.delivery", "7600000000000107", 0),
}

// rememberedRequests is the setting RememberCommands of the tills that receive deliveries.
const rememberedRequests = 3

func startWithOrigins(t *testing.T, s Store, id string, snapshotEvery int) till[sum] {
	t.Helper()
	cfg := persistence.Config[sum]{ID: id, Journal: s, Epoch: epoch, RememberCommands: rememberedRequests}
	if id == originsOfDurableID {
		return spawn[sum](t, func() actor.Receiver[any] { return persistence.NewState(durable{}, cfg) })
	}
	cfg.Snapshots, cfg.SnapshotEvery = s, snapshotEvery
	return spawn[sum](t, func() actor.Receiver[any] { return persistence.New(eventSourced[sum]{}, cfg) })
}

// WriteOrigins stores the data that [CheckOrigins] expects: ids of deliveries, with their origins and gaps.
// It needs commit 77b877c0e or a later one.
func WriteOrigins(t *testing.T, s Store) {
	startWithOrigins(t, s, originsInEventsID, rarely).pay(deliveries...)
	startWithOrigins(t, s, originsOfDurableID, rarely).pay(deliveries...)

	e := startWithOrigins(t, s, originsInSnapshotID, 2*len(deliveries))
	e.pay(deliveries...)
	e.awaitSnapshot()
	require.NoError(t, s.DeleteTo(bounded(t), originsInSnapshotID, epoch, uint64(2*len(deliveries))))

	e = startWithOrigins(t, s, originsOfDeletedID, rarely)
	e.pay(deliveries...)
	e.erase()
}

// CheckOrigins recovers the entities that [WriteOrigins] has stored, and continues to write them.
func CheckOrigins(t *testing.T, s Store) {
	for id, stored := range map[string]int{
		originsInEventsID: len(deliveries), originsInSnapshotID: len(deliveries), originsOfDurableID: len(deliveries), originsOfDeletedID: 0,
	} {
		t.Run(id, func(t *testing.T) {
			e := startWithOrigins(t, s, id, rarely)
			for n := range 2 * rememberedRequests { // they must not displace the deliveries
				e.pay(pay{id: key(fmt.Sprint("request-", n))})
			}
			for _, p := range deliveries {
				if _, err := e.try(p); err != nil { // the reply may be gone
					require.ErrorIs(t, err, persistence.ErrRepeated)
				}
			}
			e.requireState(sum{stored})

			// These differ from the first two deliveries only in their origins, and have lower numbers.
			e.pay(delivered("payments", "64000000000000bb", 49), delivered("troupe.delivery", "76000000000000bb", 49))
			e.requireState(sum{stored + 2})

			// The first two deliveries have overtaken these.
			e.pay(delivered("payments", "64000000000000aa", 49), delivered("troupe.delivery", "76000000000000aa", 49))
			e.requireState(sum{stored + 4})
		})
	}
}
