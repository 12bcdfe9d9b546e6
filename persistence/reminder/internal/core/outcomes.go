package core

import (
	"slices"
	"time"
)

// outcomes holds the results of recent deliveries, oldest first. If a reminder is replaced during
// its delivery, the occurrence is moved to another key, so the update that stores the result
// matches no record. When the scheduler later reads the moved occurrence, it applies the result
// from this list instead of delivering again.
type outcomes []outcome

type outcome struct {
	revision   string
	due, ended time.Time
	retry      Occurrence // next attempt after a failure; zero if the entity confirmed
}

// These constants limit the list of recent delivery results. maxOutcomeAge exceeds the time that
// replacing a reminder can take.
const (
	maxOutcomeAge = 30 * time.Second
	maxOutcomes   = 1024
)

func (o *outcomes) add(now time.Time, d Delivery, retry Occurrence) {
	*o = append((*o)[max(0, len(*o)+1-maxOutcomes):], outcome{d.Revision, d.Due, now, retry})
}

func (o *outcomes) expire(now time.Time) {
	for len(*o) > 0 && now.Sub((*o)[0].ended) > maxOutcomeAge {
		*o = (*o)[1:]
	}
	if len(*o) == 0 {
		*o = nil
	}
}

// missedBy reports whether the stored reminder i lacks the result of its latest delivery. If so, it
// returns the Change that stores that result. This happens if the reminder was replaced during the
// delivery: the old record is then moved to another key, and the update under its original key
// misses it.
func (o outcomes) missedBy(i Item) (Change, bool) {
	if !i.replaced() {
		return Change{}, false
	}
	for _, last := range slices.Backward(o) {
		if last.revision == i.Revision && last.due.Equal(i.Due) {
			return i.change(last.retry), last.retry == Occurrence{} || last.retry.Tries > i.Tries
		}
	}
	return Change{}, false
}
