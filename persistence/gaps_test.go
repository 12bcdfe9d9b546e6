package persistence

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/storage/journals"
)

func TestTheGapsOfManySendersShareALimit(t *testing.T) {
	w := dedupWindow{windowLimits: windowLimits{always: 1, most: 1}}
	const senders, highest = 100, 4000
	for sender := range senders {
		k := idOfKind(journals.DurableProducer, sender, 0).entryKey()
		for number := uint64(2); number <= highest; number += 2 {
			w.addInAnyOrder(outcome{Key: k.key, Origin: k.origin, Number: number}, nil)
		}
	}
	size := len(w.erasedRecord(true).Append(nil))
	w.erase(0)
	for sender := range senders {
		id := idOfKind(journals.DurableProducer, sender, highest-101)
		require.True(t, w.find(id, id.entryKey()).lacks(id.Number), "each sender keeps its newest gaps")
	}
	require.Less(t, size, maxStoredGaps+50*senders)
}

func TestADeliveryThatThePreviousReleaseHasStoredIsNotOvertaken(t *testing.T) {
	w := dedupWindow{windowLimits: windowLimits{always: 3, most: 3}}
	k := idOfKind(journals.DurableProducer, 1, 0).entryKey()
	w.add(outcome{Key: k.key, Number: 5}, nil)
	w.addInAnyOrder(outcome{Key: k.key, Origin: k.origin, Number: 7}, nil)
	for number, want := range map[uint64]bool{4: false, 5: false, 6: true, 7: false} {
		require.Equal(t, want, w.find(idOfKind(journals.DurableProducer, 1, number), k).lacks(number), "number %d", number)
	}
}
