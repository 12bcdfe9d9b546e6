package courier_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/repair"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// cramped is a journal that accepts at most three parked messages in one append. The first append
// that contains the parked message failsAt fails.
type cramped struct {
	repair.Store
	failsAt atomic.Uint64
}

func isParked(id string) bool { return strings.HasPrefix(id, outbox.ParkedIDs("log")) }

func (*cramped) CheckAppendLimits(id string, events []persistence.Event) error {
	if isParked(id) && len(events) > 3 {
		return fmt.Errorf("%w: too many", persistence.ErrInvalid)
	}
	return nil
}

func (j *cramped) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if err := j.CheckAppendLimits(id, events); err != nil {
		return err
	}
	for _, e := range events {
		if isParked(id) && j.failsAt.CompareAndSwap(e.Seq, 0) {
			return persistence.ErrUnavailable
		}
	}
	return j.Store.Append(ctx, id, epoch, events)
}

func TestParkingKeepsToTheJournalsOwnLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, journal := newConversation(t), &cramped{Store: persistence.NewMemory()}
		journal.failsAt.Store(12)
		c.journal = journal
		c.treatment.Store("temporary")
		c.Node = troupetest.Start(t, c.setup)
		var sent []string
		for i := range 20 {
			sent = append(sent, fmt.Sprint("?", i))
		}
		c.send("log", "state", "receiver", false, sent...)
		c.pass(time.Minute)
		require.Zero(t, journal.failsAt.Load(), "an append has failed after earlier parts were stored")
		head, err := journal.ReadHead(t.Context(), outbox.ParkedID("log", outbox.Address{Type: "state", ID: "receiver"}))
		require.NoError(t, err)
		require.EqualValues(t, len(sent), head.Highest, "each message is parked once")

		c.treatment.Store("accept")
		c.pass(2 * time.Minute)
		require.Equal(t, sent, c.wordsOf("state", "receiver"))
	})
}
