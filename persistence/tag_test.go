package persistence_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// tagged is a wallet whose events have tags that depend on its state.
type tagged struct{ wallet }

func (w tagged) Decide(s purse, c command) persistence.Effect[purse, event] {
	effect := w.wallet.Decide(s, c)
	if s.Balance >= 100 {
		return effect.Tag("rich", "in").Tag("rich")
	}
	return effect
}

// Tags may depend on the event, and on the state.
func TestStoredTagsDependOnTheEventAndTheStateBeforeTheCommand(t *testing.T) {
	rich := depositAll{Amounts: []int{60, 40}}
	for _, c := range []struct {
		name     string
		commands []actor.Request[int]
		want     map[uint64][]string
	}{
		{"by the event", []actor.Request[int]{deposit{Amount: 1}, withdraw{Amount: 1}}, map[uint64][]string{1: {"in"}, 2: nil}},
		{"by the state before the command", []actor.Request[int]{rich, withdraw{Amount: 1}}, map[uint64][]string{1: {"in"}, 2: {"in"}, 3: {"rich", "in"}}},
		{"by both, each once", []actor.Request[int]{rich, rich}, map[uint64][]string{1: {"in"}, 2: {"in"}, 3: {"rich", "in"}, 4: {"rich", "in"}}},
		{"nothing to tag", []actor.Request[int]{rich, balance{}}, map[uint64][]string{1: {"in"}, 2: {"in"}}},
		{"a deletion", []actor.Request[int]{rich, erase{}}, map[uint64][]string{3: {"rich", "in"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			sys, store := system(t), persistence.NewMemory()
			ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[command] {
				return persistence.New(tagged{}, persistence.Config[purse]{ID: id, Journal: store})
			})
			require.NoError(t, err)
			for _, command := range c.commands {
				ask(t, ref, command)
			}
			got, selected := map[uint64][]string{}, 0
			for e, err := range store.Replay(t.Context(), id, 1, persistence.SeqMax) {
				require.NoError(t, err)
				got[e.Seq] = e.Tags
			}
			require.Equal(t, c.want, got)
			for _, err := range store.Events(t.Context(), persistence.Filter{Tag: "in"}, persistence.Offset{}) {
				require.NoError(t, err)
				selected++
			}
			require.NotZero(t, selected)
		})
	}
	require.Equal(t, []string{"rich", "in"}, tagged{}.Decide(purse{Balance: 100}, withdraw{Amount: 1}).Tags())
}
