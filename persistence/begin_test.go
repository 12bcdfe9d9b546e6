package persistence_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/testkit"
)

// credit adds an amount to a balance, and is answered with the new balance.
type credit struct {
	actor.Returns[int]
	Amount int
}

// opened is an account that starts with 1000. It says so with Begin, the former name of InitialState.
type opened struct{ persistence.Effects[int, int] }

func (opened) Begin() int { return 1000 }

func (o opened) Decide(balance int, c credit) persistence.Effect[int, int] {
	if c.Amount == 0 {
		return persistence.Reply(o.None(), c, balance)
	}
	return persistence.ReplyWith(o.Persist(c.Amount), c, func(balance int) int { return balance })
}

func (opened) Evolve(balance, amount int) int { return balance + amount }

// openedWhole is the same account with a durable state.
type openedWhole struct{ opened }

func (o openedWhole) Decide(balance int, c credit) persistence.Effect[int, int] {
	return persistence.Reply(o.Persist(balance+c.Amount), c, balance+c.Amount)
}

type openedTwice struct{ opened }

func (openedTwice) InitialState() int { return 2000 }

func TestBeginGivesTheInitialState(t *testing.T) {
	sys, journal := testkit.New(t), persistence.NewMemory()
	balance := func(r func() actor.Receiver[credit], amount int) int {
		t.Helper()
		account, err := actor.SpawnTyped(sys, "", r)
		require.NoError(t, err)
		balance, err := actor.Ask(t.Context(), account, credit{Amount: amount})
		require.NoError(t, err)
		require.NoError(t, actor.GracefulStop(t.Context(), account))
		return balance
	}
	sourced := func(cfg persistence.Config[int]) func() actor.Receiver[credit] {
		cfg.ID, cfg.Journal = "account/1", journal
		return func() actor.Receiver[credit] { return persistence.New(opened{}, cfg) }
	}
	require.Equal(t, 1005, balance(sourced(persistence.Config[int]{}), 5), "without events")
	require.Equal(t, 1012, balance(sourced(persistence.Config[int]{}), 7), "after a recovery")
	require.Equal(t, 1005, balance(sourced(persistence.Config[int]{RecoverTo: 1}), 0), "in the past")
	require.Equal(t, 1000, balance(sourced(persistence.Config[int]{SkipRecovery: true}), 0), "without a recovery")
	require.Equal(t, 1005, balance(func() actor.Receiver[credit] {
		return persistence.NewState(openedWhole{}, persistence.Config[int]{ID: "account/2", Journal: journal})
	}, 5), "with a durable state")

	played := persistencetest.Play(t, opened{}, credit{Amount: 5})
	require.Equal(t, 1005, played.State)
	require.Equal(t, []any{1005}, played.Steps[0].Replies)
	require.Equal(t, 1005, persistencetest.Replay(opened{}, 5))
}

func TestInitialStateWinsOverBegin(t *testing.T) {
	require.Equal(t, 2005, persistencetest.Replay(openedTwice{}, 5))
}
