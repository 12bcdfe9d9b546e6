package persistence_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

// funds returns the balance of the obedient actor.
func (r *rehearsal) funds() int {
	answer, err := actor.AskAs[int](r.t.Context(), r.ref.PID(), instruction{})
	require.NoError(r.t, err)
	return answer % 1000
}

// A behaviour may ignore a message because of its state, and would store the same message in the initial state.
func TestADeliveryWithoutEventsHasNoEffectAfterADeletion(t *testing.T) {
	for _, kind := range []string{"events", "retention", "state"} {
		for _, number := range []uint64{0, 7, 1 << 63} { // 0: a worker's message, which has a key of its own
			for _, restarts := range []bool{false, true} {
				t.Run(fmt.Sprint(kind, " ", number, " ", restarts), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						r := rehearse(t, features{kind: kind, remembers: true})
						pause := func() {
							if restarts {
								r.restart()
							}
						}
						require.True(t, r.deliver("ignored", adding("producer", number)))
						pause()
						for round := range 2 {
							r.ask("deletion", instruction{Delete: true})
							for n := range 5 { // more than the actor remembers, and enough for a snapshot
								r.ask("other commands", adding(fmt.Sprint("other", round, n), 0, 1))
							}
							pause()
							require.True(t, r.deliver("again", adding("producer", number, 100)))
							require.Equal(t, 5, r.funds())
						}
						require.True(t, r.deliver("next", adding("producer", number+1, 10)))
						require.True(t, r.deliver("another producer", adding("importer", number, 20)))
						require.Equal(t, 35, r.funds())
						require.NotContains(t, fmt.Sprint(r.store.lines[:4]), "producer", "only the digest of the key outlives the data")
					})
				})
			}
		}
	}
}

func TestADeliveryWithoutEventsIsDecidedAgainUntilADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rehearse(t, features{kind: "events", remembers: true})
		require.False(t, r.deliver("refused", instruction{ID: persistence.CommandID{Key: "producer", Number: 1}, Refuse: true}))
		r.restart()
		require.True(t, r.deliver("again", adding("producer", 1, 10)))
		require.Equal(t, 10, r.funds())
	})
}

func TestADeletionKeepsOnlyTheLastDeliveriesWithoutEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rehearse(t, features{kind: "events", remembers: true})
		remembered := r.config().RememberCommands
		for n := range 2 * remembered {
			require.True(t, r.deliver("ignored", adding(fmt.Sprint("job", n), 0)))
			if n%remembered == remembered-1 {
				r.ask("deletion", instruction{Delete: true})
			}
		}
		for n := range 2 * remembered {
			require.True(t, r.deliver("again", adding(fmt.Sprint("job", n), 0, 1<<n)))
		}
		require.Equal(t, 1<<remembered-1, r.funds(), "only the older half is forgotten")
	})
}

func TestADeletionKnowsADeliveryWhosePositionWasNotStored(t *testing.T) {
	sys, store := system(t), persistencetest.NewFaulty(persistence.NewMemory(), nil)
	ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[any] {
		return persistence.New(obedientWallet{}, persistence.Config[purse]{ID: id, Journal: store, RememberCommands: 1})
	})
	require.NoError(t, err)
	confirmations := make(chan struct{}, 2)
	confirm := func() { confirmations <- struct{}{} }
	store.FailNext(1, persistencetest.OpAppend, persistencetest.Refuse())
	ref.Tell(confirmable{adding("producer", 1), confirm})
	ref.Tell(instruction{Delete: true})
	ref.Tell(confirmable{adding("producer", 1, 10), confirm})
	answer, err := actor.AskAs[int](t.Context(), ref.PID(), instruction{})
	require.NoError(t, err)
	require.Zero(t, answer%1000)
	require.Len(t, confirmations, 2)
}

// refusedDeletions returns deletion commands that no store accepts.
func refusedDeletions() map[string]instruction {
	return map[string]instruction{
		"key": {Delete: true, ID: persistence.CommandID{Key: strings.Repeat("k", journals.IDMax+1)}},
		"tag": {Delete: true, Tag: strings.Repeat("t", journals.NameMax+1)},
	}
}

func TestAnEntityWithPositionsGoesOnAfterARefusedDeletion(t *testing.T) {
	for _, kind := range []string{"events", "state"} {
		for invalid, deletion := range refusedDeletions() {
			t.Run(kind+" "+invalid, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := rehearse(t, features{kind: kind, remembers: true, feed: true})
					r.publish("a record", "orders", 10, adding("", 0, 5))
					_, err := actor.AskAs[int](t.Context(), r.ref.PID(), deletion)
					require.ErrorIs(t, err, persistence.ErrInvalid)
					settle()
					require.Equal(t, 5, r.funds())
					require.EqualValues(t, 1, persistence.StatsOf(r.sys).Recoveries, "the entity hasn't restarted")
				})
			})
		}
	}
}

func TestARecordWhoseDeletionWasRefusedHasNoEffectAfterADeletion(t *testing.T) {
	for invalid, deletion := range refusedDeletions() {
		t.Run(invalid, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := rehearse(t, features{kind: "events", remembers: true, feed: true})
				r.publish("a record of another log", "orders", 10, adding("", 0, 5))
				r.publish("the refused record", "refunds", 20, deletion)
				r.ask("deletion", instruction{Delete: true})
				r.restart()
				r.publish("the refused record again", "refunds", 20, adding("", 0, 7))
				require.Zero(t, r.funds())
			})
		})
	}
}
