package persistencetest_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

// door is a behaviour that lists the people who have passed. While it is shut, they wait.
type door struct {
	persistence.Effects[doorState, string]
	impure *int // if set, makes Decide and Evolve impure
}

// These commands of a door have replies. All other commands are strings.
type (
	count  struct{ actor.Returns[int] }
	lockUp struct{ actor.Returns[string] }
)

type doorState struct {
	Shut   bool
	Passed []string
}

func (door) InitialState() doorState { return doorState{Passed: []string{"nobody"}} }

func (d door) Decide(s doorState, command any) persistence.Effect[doorState, string] {
	switch c := command.(type) {
	case lockUp:
		return persistence.Reply(d.Persist("shut"), c, "locked").ThenStop()
	case count:
		return persistence.ReplyWith(d.None(), c, func(s doorState) int { return len(s.Passed) })
	}
	c, _ := command.(string)
	switch {
	case c == "open":
		return d.Persist(c).ThenUnstash()
	case c == "forget":
		return d.Delete()
	case s.Shut:
		return d.Stash()
	case c == "lucky" && d.impure != nil:
		*d.impure++
		return d.Persist(string(rune('a' + *d.impure)))
	}
	return d.Persist(c)
}

func (d door) Evolve(s doorState, e string) doorState {
	switch {
	case e == "open":
		s.Shut = false
	case e == "shut":
		s.Shut = true
	case e == "moody" && d.impure != nil:
		*d.impure++
		s.Passed = append(s.Passed[:len(s.Passed):len(s.Passed)], string(rune('a'+*d.impure)))
	default:
		s.Passed = append(s.Passed[:len(s.Passed):len(s.Passed)], e)
	}
	return s
}

func TestPlayRecordsStateEventsRepliesStashingAndStopping(t *testing.T) {
	commands := []any{"ann", "shut", "bob", "cid", count{}, "open", "dan", count{}, lockUp{}, "eve"}
	p := persistencetest.Play(t, door{}, commands...)
	require.Equal(t, doorState{Shut: true, Passed: []string{"nobody", "ann", "bob", "cid", "dan"}}, p.State)
	require.Equal(t, []string{"ann", "shut", "open", "bob", "cid", "dan", "shut"}, p.Events)
	require.Len(t, p.Steps, 11, "the stashed ones twice, the last not at all")
	require.True(t, p.Steps[2].Stashed)
	require.Equal(t, []any{2}, p.Steps[4].Replies)
	require.Equal(t, []any{5}, p.Steps[9].Replies)
	require.True(t, p.Steps[10].Stopped)
	require.Equal(t, []any{"locked"}, p.Steps[10].Replies)
}

func TestADeletionInPlayDiscardsEarlierEventsAndState(t *testing.T) {
	p := persistencetest.Play(t, door{}, []any{"ann", "forget", "bob"}...)
	require.Equal(t, doorState{Passed: []string{"nobody", "bob"}}, p.State)
	require.Equal(t, []string{"bob"}, p.Events)
	require.True(t, p.Steps[1].Deleted)
}

func TestPlayCatchesImpureBehaviours(t *testing.T) {
	for name, c := range map[string]string{"lucky": "Decide is not pure", "moody": "Evolve is not pure"} {
		caught := catch(func(t testing.TB) { persistencetest.Play(t, door{impure: new(int)}, any(name)) })
		require.Len(t, caught, 1)
		require.Contains(t, caught[0], c)
	}
}

// obedient counts its events. Each command is the effect to carry out.
type obedient struct {
	persistence.Effects[int, string]
}

type instruction = persistence.Effect[int, string]

func (obedient) Decide(_ int, c instruction) instruction { return c }
func (obedient) Evolve(events int, _ string) int         { return events + 1 }

func TestPlayShowsRemindersAndErrors(t *testing.T) {
	var b obedient
	due, errLate := persistence.Reminder{Name: "due", After: time.Hour}, errors.New("late")
	steps := persistencetest.Play(t, b, b.Persist("lent").Remind(due).CancelReminder("idle"), b.Refuse(errLate), b.Refuse(nil),
		persistence.Reply(b.None(), count{}, 1)).Steps
	require.Equal(t, []persistence.Reminder{due}, steps[0].Reminders)
	require.Equal(t, []string{"idle"}, steps[0].CancelledReminders)
	require.NoError(t, steps[0].Err)
	require.Same(t, errLate, steps[1].Err)
	require.Empty(t, steps[1].Reminders)
	require.Error(t, steps[2].Err)
	require.NoError(t, steps[3].Err)
}

func TestPlayRejectsAWrongIfRefusedCommand(t *testing.T) {
	var b obedient
	var p persistencetest.Played[int, string]
	m := persistence.Outbox[string]{}.To("ada", "pay")
	wrong := b.Persist("wrong").Send(m, m.IfRefused("pay")).Remind(persistence.Reminder{Name: "due"}).ThenStop()
	right := b.Persist("right").Send(m, m.IfRefused(b.None()))
	caught := catch(func(t testing.TB) { p = persistencetest.Play(t, b, wrong, right) })
	require.Len(t, caught, 1)
	require.Contains(t, caught[0], "the command has the type string, but the entity accepts only persistence.Effect")
	err := p.Steps[0].Err
	require.ErrorIs(t, err, persistence.ErrInvalid)
	require.Equal(t, persistencetest.Step[int, string]{Err: err, Replies: []any{actor.Failure{Err: err}}}, p.Steps[0])
	require.Equal(t, []string{"right"}, p.Events)
	require.Equal(t, right.Messages(), p.Messages)
}
