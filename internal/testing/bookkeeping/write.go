package bookkeeping

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// The persistence ids of the tills.
const (
	inEventsID   = "till/ids in events"
	inSnapshotID = "till/ids in a snapshot"
	durableID    = "till/durable state"
	busyID       = "till/busy"
	remindedID   = "till/reminded"
	deletedID    = "till/deleted"
	// These tills have no remembered commands. The first has an event after its snapshot.
	followedID = "till/event after the snapshot"
	replacedID = "till/snapshot of the last event"
)

const (
	// rarely is a distance between snapshots that no till reaches.
	rarely = 1000
	// busyPayments exceeds the number of commands that an entity remembers regardless of their age.
	busyPayments = 103
	// manyTags exceeds the number of tags that fit into one event.
	manyTags    = 40
	personalKey = "ada@example.com"
)

// payments has both forms of an id. Each payment stores two events: its id and its amount.
var payments = []pay{{id: key("first"), amount: 10}, {id: persistence.CommandID{Key: "terminal", Number: 7}, amount: 200}}

func numbered(n int) pay { return pay{id: key(fmt.Sprint("payment-", n)), amount: 1} }

func tags(from, to int) (all []string) {
	for n := from; n < to; n++ {
		all = append(all, fmt.Sprintf("shelf-%02d", n))
	}
	return all
}

// Write stores the data that [Check] expects. All its persistence ids begin with "till/".
func Write(t *testing.T, s Store) {
	for name, write := range map[string]func(*testing.T, Store){
		"requests": writeRequests, "times": writeTimes, "fields": writeFields, "occurrences": writeOccurrences, "deletion": writeDeletion,
	} {
		t.Run(name, func(t *testing.T) { write(t, s) })
	}
}

func writeRequests(t *testing.T, s Store) {
	start[sum](t, s, inEventsID, rarely).pay(payments...)
	startDurable(t, s).pay(payments...)
	e := start[sum](t, s, inSnapshotID, 2*len(payments))
	e.pay(payments...)
	e.awaitSnapshot()
}

// The first payment is 23 hours older than the others. Only a snapshot holds their ids.
func writeTimes(t *testing.T, s Store) {
	e := start[sum](t, s, busyID, 2*busyPayments)
	e.pay(numbered(0))
	e.clock.Advance(23 * time.Hour)
	for n := 1; n < busyPayments; n++ {
		e.pay(numbered(n))
	}
	e.awaitSnapshot()
	require.NoError(t, s.DeleteTo(bounded(t), busyID, epoch, 2*busyPayments))
}

func writeFields(t *testing.T, s Store) {
	for id, later := range map[string][]pay{followedID: {{amount: 4}}, replacedID: nil} {
		e := start[sum](t, s, id, 2)
		e.pay(pay{amount: 1}, pay{amount: 2})
		e.awaitSnapshot()
		e.pay(later...)
	}
}

func writeOccurrences(t *testing.T, s Store) {
	e := start[sum](t, s, remindedID, rarely)
	e.remind(1)
	e.remind(2)
}

// neverErasing leaves a journal as it is after a crash between a deletion and its erasure.
type neverErasing struct{ Store }

func (neverErasing) DeleteTo(context.Context, string, actor.Epoch, uint64) error { return nil }

func writeDeletion(t *testing.T, s Store) {
	e := start[sum](t, neverErasing{s}, deletedID, rarely)
	e.pay(pay{id: key("before"), amount: 1, tags: tags(0, manyTags/2)}, pay{amount: 2, tags: tags(manyTags/2, manyTags)})
	e.erase()
	e.pay(pay{amount: 4})
}
