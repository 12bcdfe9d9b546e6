package persistence

import (
	"errors"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/actors/mistake"
)

const (
	// eventOverhead is the number of bytes of payload that take about as long to replay as an empty
	// event.
	eventOverhead = 200
	// longHistory is the weight of about 500,000 small events, whose replay takes about a second.
	longHistory = 128 << 20
)

// weightOf returns the cost of replaying e, in bytes.
func weightOf(e *Event) int64 { return int64(len(e.Payload)) + eventOverhead }

var errLongHistory = errors.New("no snapshots")

// historyMeter is the component of an [entity] that measures what its next recovery will replay. If that
// would take seconds and the entity takes no snapshots, it logs a warning and tells the doctor.
type historyMeter struct{ weight int64 }

// grow is called with newly stored events.
func (m *historyMeter) grow(ctx *actor.Context, store *storage, stored []Event) {
	var weight int64
	for i := range stored {
		weight += weightOf(&stored[i])
	}
	m.add(ctx, store, weight)
}

// add is called with the weight of newly stored events, or of those that the recovery has replayed.
func (m *historyMeter) add(ctx *actor.Context, store *storage, weight int64) {
	wasLong := m.weight > longHistory
	m.weight += weight
	if !wasLong && m.weight > longHistory && store.lacksSnapshots() {
		store.reportLongHistory(ctx)
	}
}

// applyDeletion is called after the entity has deleted its data.
func (m *historyMeter) applyDeletion(store *storage) {
	if m.weight > longHistory {
		store.withdrawLongHistory()
	}
	m.weight = 0
}

// lacksSnapshots reports whether each recovery replays the whole history, and the program can change that
// with Config.SnapshotEvery. It can't for Troupe's own entities, such as sagas.
func (s *storage) lacksSnapshots() bool {
	// A replica's behaviour is Troupe's own too, but has the program's config.
	hasOwnConfig := mistake.IsOwnType(reflect.TypeOf(s.hooks)) && !s.isReplica()
	return !s.takesSnapshots() && !s.readsTail() && !s.readOnly() && !hasOwnConfig
}

// reportLongHistory logs the warning, and records a fault for as long as the incarnation runs. The next
// incarnation finds out for itself, on whichever node it runs.
func (s *storage) reportLongHistory(ctx *actor.Context) {
	s.counts.mistakes.Report(mistake.LongHistory, reflect.TypeOf(s.hooks),
		"%q has such a long history that it will be unavailable for seconds whenever it moves or restarts: "+
			"register the type of its state, and set Config.SnapshotEvery%s", s.cfg.ID, inEntityConfig)
	component.FaultsOf(s.sys).Set(component.LongHistory, s.cfg.ID, errLongHistory)
	access.Turn(ctx).Incarnation().OnEnd(func(bool, error) { s.withdrawLongHistory() })
}

func (s *storage) withdrawLongHistory() {
	component.FaultsOf(s.sys).Set(component.LongHistory, s.cfg.ID, nil)
}
