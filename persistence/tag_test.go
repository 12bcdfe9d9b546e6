package persistence_test

import (
	"context"
	"fmt"
	"iter"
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

// labelling stores an event with the tags that a command lists. It deletes its data for a deleteWith.
type labelling struct {
	persistence.Effects[int, frozen]
}

type deleteWith []string

func (b labelling) Decide(_ int, command any) persistence.Effect[int, frozen] {
	if tags, deletes := command.(deleteWith); deletes {
		return persistence.Reply(b.Delete().Tag(tags...), balance{}, 0)
	}
	return persistence.Reply(b.Persist(frozen{}).Tag(command.([]string)...), balance{}, 0)
}

func (labelling) Evolve(n int, _ frozen) int { return n + 1 }

// watchedDeletions is a journal that records the tags of each deletion event, and reports one event as damaged.
type watchedDeletions struct {
	persistence.Journal
	tags    [][]string
	damaged uint64
}

func (j *watchedDeletions) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	for _, e := range events {
		if e.Name == persistence.DeletedName {
			j.tags = append(j.tags, e.Tags)
		}
	}
	return j.Journal.Append(ctx, id, epoch, events)
}

func (j *watchedDeletions) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		for e, err := range j.Journal.Replay(ctx, id, from, to) {
			if e.Seq == j.damaged {
				yield(persistence.Event{}, persistence.ErrCorrupt)
				return
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

func startLabelling(t *testing.T, journal persistence.Journal) actor.PID {
	cfg := persistence.Config[int]{ID: id, Journal: journal}
	ref, err := actor.SpawnTyped(system(t), "", func() actor.Receiver[any] { return persistence.New(labelling{}, cfg) })
	require.NoError(t, err)
	return ref.PID()
}

func numberedTags(from, count int) (tags []string) {
	for i := range count {
		tags = append(tags, fmt.Sprintf("%05d", from+i))
	}
	return tags
}

func TestADeletionTakesOverTheTagsOfTheEvents(t *testing.T) {
	a, b, c, plain := []string{"a"}, []string{"b"}, []string{"c"}, deleteWith{}
	for title, test := range map[string]struct {
		commands []any
		damaged  uint64
		want     [][]string // the tags of each deletion event
	}{
		"of all events, each once":            {commands: []any{b, a, []string{}, b, plain}, want: [][]string{{"a", "b"}}},
		"unless it has tags of its own":       {commands: []any{a, deleteWith{"gone"}}, want: [][]string{{"gone"}}},
		"but none from before a deletion":     {commands: []any{a, plain, b, plain}, want: [][]string{a, b}},
		"also after a damaged event":          {commands: []any{a, b, c, plain}, damaged: 2, want: [][]string{{"a", "c"}}},
		"also if the first event is damaged":  {commands: []any{a, b, c, plain}, damaged: 1, want: [][]string{{"b", "c"}}},
		"in several events if there are many": {commands: []any{numberedTags(0, 30), numberedTags(30, 10), plain}, want: [][]string{numberedTags(0, 32), numberedTags(32, 8)}},
	} {
		t.Run(title, func(t *testing.T) {
			journal := &watchedDeletions{Journal: persistence.NewMemory(), damaged: test.damaged}
			pid := startLabelling(t, journal)
			for _, command := range test.commands {
				_, err := actor.AskAs[int](t.Context(), pid, command)
				require.NoError(t, err)
			}
			require.Equal(t, test.want, journal.tags)
		})
	}
}

func TestADeletionOfTooManyTagsAsksForItsOwn(t *testing.T) {
	journal := &watchedDeletions{Journal: persistence.NewMemory()}
	pid := startLabelling(t, journal)
	for from := 0; from <= 10_000; from += persistence.TagsMax {
		_, err := actor.AskAs[int](t.Context(), pid, numberedTags(from, persistence.TagsMax))
		require.NoError(t, err)
	}
	_, err := actor.AskAs[int](t.Context(), pid, deleteWith{})
	require.ErrorContains(t, err, "Delete().Tag")
	require.Empty(t, journal.tags)
	_, err = actor.AskAs[int](t.Context(), pid, deleteWith{"gone"})
	require.NoError(t, err)
}
