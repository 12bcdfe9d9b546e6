package gathertest_test

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// keyed returns the commands add/from to add/to, and the answers to them if each follows the command
// with the previous number.
func keyed(from, to int) (commands string, answers []string) {
	for i := from; i <= to; i++ {
		commands, answers = commands+fmt.Sprint(" add/", i), append(answers, fmt.Sprint(i))
	}
	return commands, answers
}

// answersTo sends commands, and returns their answers without the times.
func (f *fixture) answersTo(commands string) (answers []string) {
	f.settle()
	before := len(f.answers)
	f.send(commands)
	f.settle()
	for _, answer := range f.answers[before:] {
		withoutTime, _, _ := strings.Cut(answer, "@")
		answers = append(answers, withoutTime)
	}
	return answers
}

// move replaces the entity, as a move to another node would. The new one recovers for a millisecond.
func (f *fixture) move() {
	f.settle()
	f.sys.StopActor(f.entity)
	f.settle()
	f.entity = f.spawn()
}

func TestTheRetriesOfADurableStateReceiveTheRepliesOfItsLastAppend(t *testing.T) {
	for name, failure := range map[string]error{"the append is in doubt": persistence.ErrInDoubt, "the replies are lost": nil} {
		t.Run(name, func(t *testing.T) {
			f := &fixture{durableState: true, config: config{RememberCommands: 200}, failures: map[int]error{2: failure}}
			f.run(t, func(t *testing.T) {
				first, _ := keyed(1, 40)
				second, answers := keyed(41, 130)
				f.send(first)
				f.move()
				f.send(second)
				f.move()
				require.Len(t, f.appends, 2)
				require.Equal(t, answers, f.answersTo(second))
				require.Equal(t, []string{"131"}, f.answersTo("add"), "no retry has had an effect")
			})
		})
	}
}

func TestRestoredRepliesKeepTheOrderInWhichCommandsAreForgotten(t *testing.T) {
	f := &fixture{durableState: true, config: config{RememberCommands: 8, CommandsPerAppend: 2}}
	f.run(t, func(t *testing.T) {
		f.send("add/a add/b add/c add/d add/e add/f add/g add/h add/i add/a") // a was forgotten, so it takes effect again
		f.move()
		require.Equal(t, []string{"9", "10"}, f.answersTo("add/i add/a"))
		require.Equal(t, []string{"11", "9", "10", "12"}, f.answersTo("add/j add/i add/a add/c"))
	})
}

// undeletable is a journal that keeps all events, as when a reader holds deletions back.
type undeletable struct {
	persistence.Journal
	replayed *int
}

func (undeletable) DeleteTo(context.Context, string, actor.Epoch, uint64) error { return nil }

func (j undeletable) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		j.Journal.Replay(ctx, id, from, to)(func(e persistence.Event, err error) bool {
			*j.replayed += len(e.Payload)
			return yield(e, err)
		})
	}
}

func keepingAllEvents(remember int, replayedBytes *int) *fixture {
	wrap := func(j persistence.Journal) persistence.Journal { return undeletable{j, replayedBytes} }
	return &fixture{durableState: true, config: config{RememberCommands: remember}, wrapJournal: wrap}
}

func TestRepliesFromBeforeADeletionAreNotRestored(t *testing.T) {
	for _, later := range []int{0, 2, 30} {
		f := keepingAllEvents(200, new(int))
		f.run(t, func(t *testing.T) {
			commands, answers := keyed(1, later)
			f.send("add/secret add/other delete" + commands)
			f.move()
			require.Equal(t, answers, f.answersTo("add/secret"+commands), "the first command has no effect, and no reply")
		})
	}
}

func TestARecoveryReadsLittleMoreThanTheLargestAppend(t *testing.T) {
	var replayed int
	f := keepingAllEvents(1000, &replayed)
	f.run(t, func(t *testing.T) {
		commands, _ := keyed(1, 1100) // about 12 MB, because each command stores the ids of the earlier ones
		f.send(commands)
		f.move()
		last, answers := keyed(1101-f.appends[len(f.appends)-1]/3, 1100) // each command has three events
		require.Equal(t, answers, f.answersTo(last))
		require.Less(t, replayed, 3<<20)
	})
}

// If the entity remembered fewer commands than share an append, each retry would evict the id of the next one.
func TestAnEntityRemembersAllCommandsOfASharedAppend(t *testing.T) {
	for _, remember := range []int{0, 10} {
		f := &fixture{config: config{RememberCommands: remember, CommandsPerAppend: 1000}}
		f.run(t, func(t *testing.T) {
			var commands strings.Builder
			for i := range 1200 {
				fmt.Fprintf(&commands, "add/%d ", i)
			}
			first := f.answersTo(commands.String())
			require.Len(t, first, 1200)
			f.move()
			require.Equal(t, first, f.answersTo(commands.String()))
		})
	}
}
