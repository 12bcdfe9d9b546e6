package courier_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/messaging/courier"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// cramped is a journal that accepts at most three events in one append, and fails at the event failsAt.
type cramped struct {
	persistence.Journal
	failsAt uint64
}

func (*cramped) CheckAppendLimits(_ string, events []persistence.Event) error {
	if len(events) > 3 {
		return fmt.Errorf("%w: too many", persistence.ErrInvalid)
	}
	return nil
}

func (j *cramped) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if len(events) > 0 && events[0].Seq <= j.failsAt && j.failsAt <= events[len(events)-1].Seq {
		return persistence.ErrUnavailable
	}
	if err := j.CheckAppendLimits(id, events); err != nil {
		return err
	}
	return j.Journal.Append(ctx, id, epoch, events)
}

func TestParkingKeepsToTheJournalsOwnLimits(t *testing.T) {
	journal := &cramped{persistence.NewMemory(), 12}
	queue := courier.NewStoredQueue(testkit.New(t), courier.Config{Journal: journal}, actor.Epoch{}, "parked")
	var messages []*outbox.Posted
	for i := range uint64(20) {
		m := &outbox.Posted{}
		m.Offset.Commit = i + 1
		messages = append(messages, m)
	}
	_, err := queue.Append(t.Context(), messages)
	require.ErrorIs(t, err, persistence.ErrUnavailable)
	journal.failsAt = 0
	extent, err := queue.Append(t.Context(), messages)
	require.NoError(t, err)
	require.EqualValues(t, 20, extent.Last)
	for stored, err := range queue.Messages(t.Context(), 1, 20) {
		require.NoError(t, err)
		require.Equal(t, stored.Seq, stored.Message.Offset.Commit)
	}
}
