package reminder_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/testkit"
)

// keyedRequest is answered with the number of occurrences that the entity has stored.
type keyedRequest struct {
	actor.Returns[int]
	key string
}

func (r keyedRequest) CommandID() persistence.CommandID { return persistence.CommandID{Key: r.key} }

type (
	feeCount   struct{ Fees int }
	feeCounter struct {
		persistence.StateEffects[feeCount]
	}
)

func (b feeCounter) Decide(s feeCount, command any) persistence.Effect[feeCount, feeCount] {
	if c, ok := command.(reminder.Delivery); ok {
		return persistence.Reply(b.Persist(feeCount{s.Fees + 1}), c, reminder.Done{})
	}
	return persistence.Reply(b.Persist(s), command.(keyedRequest), s.Fees)
}

// A durable state remembers only 100 requests, and stores all keys as hashes, which don't reveal a reminder.
func TestRequestsDoNotDisplaceTheIDOfAnOccurrence(t *testing.T) {
	sys, journal := testkit.New(t), persistence.NewMemory()
	require.NoError(t, errors.Join(codec.Register[feeCount](sys.Registry(), "fees"), reminder.Register(sys.Registry())))
	askNewActor := func(command any) (any, error) {
		ref := testkit.Must(actor.SpawnTyped(sys, "", func() actor.Receiver[any] {
			return persistence.NewState(feeCounter{}, persistence.Config[feeCount]{ID: "account", Journal: journal})
		}))
		defer func() { require.NoError(t, actor.GracefulStop(t.Context(), ref)) }()
		return actor.AskAs[any](t.Context(), ref.PID(), command)
	}
	occurrence := reminder.Delivery{ID: "fee", Name: "fee"}
	testkit.Must(askNewActor(occurrence))
	for i := range 110 {
		testkit.Must(askNewActor(keyedRequest{key: fmt.Sprint(i)}))
	}
	_, err := askNewActor(occurrence)
	require.ErrorIs(t, err, persistence.ErrRepeated)
	require.Equal(t, 1, testkit.Must(askNewActor(keyedRequest{})))
}
