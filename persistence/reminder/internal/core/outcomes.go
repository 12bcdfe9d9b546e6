package core

import (
	"slices"
	"time"
)

// outcomes are the results of the latest deliveries, oldest first. If a reminder is replaced during
// its delivery, the occurrence moves to another key, and the change that stores the result misses it.
// The scheduler then finds the result here, and doesn't deliver the occurrence once more.
type outcomes []outcome

type outcome struct {
	revision   string
	due, ended time.Time
	retry      Occurrence // zero: the entity has confirmed
}

// Outcomes are kept for longer than it may take to replace a reminder.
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

// missedBy returns the change that a replaced reminder has missed, if there is one.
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
