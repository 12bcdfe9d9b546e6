package bookkeeping

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
)

// Check recovers the entities that [Write] has stored, and continues to write them. So it can run only
// once on the same data.
func Check(t *testing.T, s Store) {
	for name, check := range map[string]func(*testing.T, Store){
		"requests in events":           checkRequestsInEvents,
		"requests in a snapshot":       checkRequestsInSnapshot,
		"requests of a durable state":  checkRequestsOfDurableState,
		"times of commands":            checkTimes,
		"new field":                    checkNewField,
		"new field with omitempty":     checkNewOptionalField,
		"occurrences of a reminder":    checkOccurrences,
		"deletion that has taken tags": checkDeletion,
	} {
		t.Run(name, func(t *testing.T) { check(t, s) })
	}
}

// requireReuseRefused sends the id of each stored payment with another amount.
func requireReuseRefused(e till[sum]) {
	e.t.Helper()
	for _, p := range payments {
		p.amount++
		e.requireError(persistence.ErrKeyReused, p)
	}
	e.requireState(sum{210})
}

func checkRequestsInEvents(t *testing.T, s Store) {
	e := start[sum](t, s, inEventsID, rarely)
	e.requireRecovery(sum{210}, 4)
	e.pay(payments...)
	requireReuseRefused(e)
}

func checkRequestsInSnapshot(t *testing.T, s Store) {
	e := start[sum](t, s, inSnapshotID, rarely)
	e.requireRecovery(sum{210}, 0)
	e.pay(payments...)
	requireReuseRefused(e)
}

// A durable state keeps only the reply of its last change. The other ids are in a list of hashes.
func checkRequestsOfDurableState(t *testing.T, s Store) {
	e := startDurable(t, s)
	e.requireError(persistence.ErrRepeated, payments[0])
	e.pay(payments[1])
	requireReuseRefused(e)
}

// A day after the first payment, a further one makes the till forget that payment, and no other. With the
// snapshot's own time for all payments, it would forget none.
func checkTimes(t *testing.T, s Store) {
	e := start[sum](t, s, busyID, rarely)
	e.requireRecovery(sum{busyPayments}, 0)
	e.clock.Advance(25 * time.Hour)
	e.pay(numbered(0), numbered(busyPayments), numbered(1))
	e.requireState(sum{busyPayments + 1})
	e.pay(numbered(0))
	e.requireState(sum{busyPayments + 2})
}

func checkNewField(t *testing.T, s Store) {
	same := start[sum](t, s, followedID, rarely)
	same.requireRecovery(sum{7}, 1)
	same.stop()
	requireOneReplay(t, s, followedID, sumAndCount{7, 3}, 3)
}

func checkNewOptionalField(t *testing.T, s Store) {
	same := start[sum](t, s, replacedID, rarely)
	same.requireRecovery(sum{3}, 0)
	same.stop()
	requireOneReplay(t, s, replacedID, sumAndOptionalCount{3, 2}, 2)
}

// requireOneReplay starts a release with a new field twice. The first start replays all events and saves a
// snapshot, which the second one uses.
func requireOneReplay[S state[S]](t *testing.T, s Store, id string, want S, events int) {
	t.Helper()
	first := start[S](t, s, id, rarely)
	first.requireRecovery(want, events)
	first.awaitSnapshot()
	first.stop()
	start[S](t, s, id, rarely).requireRecovery(want, 0)
}

func checkOccurrences(t *testing.T, s Store) {
	e := start[sum](t, s, remindedID, rarely)
	e.remind(2)
	e.requireState(sum{2})
	e.remind(3)
	e.requireState(sum{3})
}

func checkDeletion(t *testing.T, s Store) {
	tagsOfDeletions := func() (all [][]string) {
		for e, err := range s.Replay(bounded(t), deletedID, 1, persistence.SeqMax) {
			require.NoError(t, err)
			require.NotContains(t, string(e.Payload), personalKey)
			if e.Name == persistence.DeletedName {
				all = append(all, e.Tags)
			}
		}
		return all
	}
	first, last := tags(0, persistence.TagsMax), tags(persistence.TagsMax, manyTags)
	require.Equal(t, [][]string{first, last}, tagsOfDeletions())

	e := start[sum](t, s, deletedID, rarely)
	e.erase()                                                                   // a retry, which must spare the later payment
	e.requireError(persistence.ErrRepeated, pay{id: key("before"), amount: 99}) // the digest is erased, but not the id
	e.requireState(sum{4})
	require.Equal(t, [][]string{last}, tagsOfDeletions(), "the recovery has completed the erasure")
}
