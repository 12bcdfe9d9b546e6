package persistence_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

// pay is a command that its sender repeats until it is answered with the new balance.
type pay struct {
	actor.Returns[int]
	ID     persistence.CommandID
	Amount int
	How    string
}

// payAs is a pay command whose answer has type R, which may be a type that can't be stored.
type payAs[R any] struct {
	actor.Returns[R]
	pay
}

// unsent is an answer that can't be serialized.
type unsent struct{ F func() }

func (pay) isCommand()                         {}
func (p pay) CommandID() persistence.CommandID { return p.ID }

func payBy(key string, number uint64, amount int) pay {
	return pay{ID: persistence.CommandID{Key: key, Number: number}, Amount: amount}
}

// cashier is a wallet that accepts payments.
type cashier struct{ wallet }

func (c cashier) Decide(s purse, cmd command) persistence.Effect[purse, event] {
	switch p := cmd.(type) {
	case pay:
		return c.pay(p)
	case payAs[string]:
		return persistence.Reply(c.Persist(deposited{p.Amount}), p, strings.Repeat("x", 5000))
	case payAs[unsent]:
		return persistence.Reply(c.Persist(deposited{p.Amount}), p, unsent{})
	}
	return c.wallet.Decide(s, cmd)
}

func (c cashier) pay(p pay) persistence.Effect[purse, event] {
	e := c.Persist(deposited{p.Amount})
	switch p.How {
	case "delete":
		e = c.Delete()
	case "refuse":
		return c.Refuse(errBroke)
	case "answers later":
		return e.Then(func(ctx *actor.Context, s purse) { actor.Reply(ctx, p, s.Balance) })
	case "bad answer":
		return persistence.ReplyWith(e, p, func(purse) int { panic("boom") })
	}
	return persistence.ReplyWith(e, p, func(s purse) int { return s.Balance })
}

// open starts a cashier from the stored events, and returns a function that stops it.
func open(t *testing.T, sys *actor.System, cfg persistence.Config[purse]) (actor.Ref[command], func()) {
	t.Helper()
	cfg.ID = id
	ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[command] { return persistence.New(cashier{}, cfg) })
	require.NoError(t, err)
	return ref, func() { require.NoError(t, actor.GracefulStop(t.Context(), ref)) }
}

func TestARepeatedCommandHasOneEffect(t *testing.T) {
	store := persistence.NewMemory()
	for name, cfg := range map[string]persistence.Config[purse]{
		"from events":     {Journal: persistence.NewMemory()},
		"from a snapshot": {Journal: store, Snapshots: store, SnapshotEvery: 2, DeleteEvents: true},
	} {
		t.Run(name, func(t *testing.T) {
			sys := system(t)
			cfg.RememberCommands = 3
			ref, stop := open(t, sys, cfg)
			require.Equal(t, 10, ask(t, ref, payBy("a", 0, 10)))
			require.Equal(t, 15, ask(t, ref, payBy("till", 1, 5)))
			for range 3 {
				require.Equal(t, 10, ask(t, ref, payBy("a", 0, 10)))
				require.Equal(t, 20, ask(t, ref, payBy("till", 2, 5)))
				_, err := actor.Ask(t.Context(), ref, payBy("till", 1, 5))
				require.ErrorIs(t, err, persistence.ErrRepeated, "only the last answer for each sender is stored")
				require.Equal(t, 20, ask(t, ref, balance{}))
				stop()
				ref, stop = open(t, sys, cfg)
			}
			require.Equal(t, 21, ask(t, ref, payBy("b", 0, 1)))
			require.Equal(t, 22, ask(t, ref, payBy("c", 0, 1)))
			require.Equal(t, 10, ask(t, ref, payBy("a", 0, 10)), "a sender that numbers its commands displaces no key")
			require.Equal(t, 22, ask(t, ref, payBy("d", 0, 0)))
			require.Equal(t, 32, ask(t, ref, payBy("a", 0, 10)), "three later ones are remembered")
			stop()

			cfg.RememberCommands = 0
			ref, _ = open(t, sys, cfg)
			require.Equal(t, 32, ask(t, ref, payBy("a", 0, 10)), "the default recognises the same ids")
		})
	}
}

func TestOnlyCommandsThatStoredEventsAreRemembered(t *testing.T) {
	sys := system(t)
	ref, _ := open(t, sys, persistence.Config[purse]{Journal: persistence.NewMemory(), RememberCommands: 10})
	by := func(how string) pay { return pay{ID: persistence.CommandID{Key: how}, Amount: 1, How: how} }
	again := func(c command, first, second error) {
		t.Helper()
		for _, want := range []error{first, second} {
			_, err := actor.AskAs[any](t.Context(), ref, c)
			if want == nil {
				require.NoError(t, err)
				continue
			}
			require.ErrorContains(t, err, want.Error())
		}
	}
	again(by("refuse"), errBroke, errBroke)
	require.Equal(t, 1, ask(t, ref, pay{ID: persistence.CommandID{Key: "refuse"}, Amount: 1}), "what led to no event is decided again")
	again(by("answers later"), nil, persistence.ErrRepeated)
	again(payAs[string]{pay: by("long answer")}, nil, persistence.ErrRepeated)
	again(payAs[unsent]{pay: by("local answer")}, nil, persistence.ErrRepeated)
	require.Equal(t, 4, ask(t, ref, balance{}))

	_, err := actor.Ask(t.Context(), ref, payBy(strings.Repeat("k", journals.IDMax+1), 0, 1))
	require.ErrorIs(t, err, persistence.ErrInvalid)
	require.Equal(t, 6, ask(t, ref, payBy("", 0, 2)), "without a key")
	require.Equal(t, 8, ask(t, ref, payBy("", 0, 2)))
	_, err = actor.Ask(t.Context(), ref, pay{ID: persistence.CommandID{Key: "x"}, Amount: 1, How: "bad answer"})
	require.ErrorContains(t, err, "boom")
	require.Equal(t, 8, ask(t, ref, balance{}), "nothing was stored")
}

func TestReadersDoNotSeeRememberedCommands(t *testing.T) {
	sys, store := system(t), persistence.NewMemory()
	ref, _ := open(t, sys, persistence.Config[purse]{Journal: store, RememberCommands: 10})
	ask(t, ref, payBy("a", 0, 1))
	ask(t, ref, payBy("b", 0, 2))
	require.Equal(t, []event{deposited{1}, deposited{2}}, stored(t, store))
	highest, err := store.HighestSeq(t.Context(), id)
	require.NoError(t, err)
	require.EqualValues(t, 4, highest)
}

// Commands arrive in random order, some of them twice, while the store fails and the actor is replaced.
// A plain list serves as the model of the expected answers.
func TestRepeatedCommandsAreAnsweredAsAModelPredicts(t *testing.T) {
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 0))
		store := persistence.NewMemory()
		cfg := persistence.Config[purse]{Journal: store, RememberCommands: 1 + rng.IntN(5)}
		if rng.IntN(2) == 0 {
			cfg.Snapshots, cfg.SnapshotEvery, cfg.DeleteEvents = store, 1+rng.IntN(9), rng.IntN(2) == 0
		}
		sys := system(t)
		ref, stop := open(t, sys, cfg)
		type past struct {
			key    string
			answer int
		}
		var list []past
		sum := 0
		for n := range 60 {
			key := fmt.Sprint(rng.IntN(8))
			at := slices.IndexFunc(list, func(p past) bool { return p.key == key })
			if at < 0 {
				sum += n
				list = append(list, past{key, sum})
				at = len(list) - 1
			}
			require.Equal(t, list[at].answer, ask(t, ref, payBy(key, 0, n)), "seed %d, command %d", seed, n)
			list = list[max(0, len(list)-cfg.RememberCommands):]
			if rng.IntN(6) == 0 {
				stop()
				ref, stop = open(t, sys, cfg)
			}
		}
		stop()
	}
}

// A write is in doubt, but was stored. When the sender retries, it gets the answer.
func TestACommandInDoubtIsRepeated(t *testing.T) {
	sys, journal := system(t), persistencetest.NewFaulty(persistence.NewMemory(), nil)
	ref, _ := open(t, sys, persistence.Config[purse]{Journal: journal, RememberCommands: 1})
	require.Equal(t, 1, ask(t, ref, payBy("a", 0, 1)))
	journal.FailNext(1, persistencetest.OpAppend, persistencetest.DoubtKept())
	_, err := actor.Ask(t.Context(), ref, payBy("b", 0, 1))
	require.ErrorIs(t, err, persistence.ErrInDoubt)
	require.Equal(t, 2, ask(t, ref, payBy("b", 0, 1)))
	require.Equal(t, 2, ask(t, ref, balance{}))
}
