package gathertest_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
)

var (
	seeds     = flag.Uint64("gather.seeds", 30, "number of random programs")
	firstSeed = flag.Uint64("gather.from", 1, "seed of the first random program")
)

// The commands of random programs. "add" is frequent, so that many appends are shared.
var commands = strings.Fields("add add add add add add add add two at read read refuse few then stash stash unstash " +
	"remind cancel due delete unhandled unstorable panic exit break badreply")

// outcome holds the results of a run that CommandsPerAppend must not change. It leaves out times and
// snapshots, which may differ.
type outcome struct {
	answers, decided, reminders []string
	events                      []persistence.Event
	// restoresReplies is set for a durable state. If it shares appends, it can
	// answer more duplicates after a restart.
	restoresReplies bool
}

// runProgram sends an entity random commands at random times. The seed determines those, and all
// settings except CommandsPerAppend. The second result is the number of commands that shared an append.
func runProgram(t *testing.T, seed uint64, commandsPerAppend int) (o outcome, shared uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	f := &fixture{durableState: random.IntN(3) == 0, eventsMax: []int{0, 0, 7}[random.IntN(3)]}
	f.config = config{CommandsPerAppend: commandsPerAppend, RememberCommands: []int{0, 50}[random.IntN(2)], VerifyOwner: random.IntN(4) == 0}
	f.system.MessageAges = random.IntN(4) == 0
	if !f.durableState {
		f.config.SnapshotEvery = []int{0, 1, 7}[random.IntN(3)]
	}
	f.run(t, func(*testing.T) {
		for range 100 {
			command := commands[random.IntN(len(commands))]
			if random.IntN(3) == 0 {
				command += fmt.Sprint("/", random.IntN(12))
			}
			f.send(command)
			if random.IntN(15) == 0 {
				passTime(time.Duration(random.IntN(20_000)) * time.Microsecond)
			}
		}
		f.settle()
		shared = persistence.StatsOf(f.sys).SharedCommands
	})
	for _, answer := range f.answers {
		withoutTime, _, _ := strings.Cut(answer, "@")
		o.answers = append(o.answers, withoutTime)
	}
	for _, e := range f.events {
		e.Time = time.Time{}
		o.events = append(o.events, e)
	}
	o.decided, o.reminders, o.restoresReplies = f.decided, f.reminders, f.durableState
	return o, shared
}

// withoutRestored returns answers without those that want lacks, and that repeat an earlier answer.
func withoutRestored(answers, want []string) (kept []string) {
	for _, answer := range answers {
		if isWanted := len(kept) < len(want) && want[len(kept)] == answer; isWanted || !slices.Contains(kept, answer) {
			kept = append(kept, answer)
		}
	}
	return kept
}

func TestTheSettingChangesNeitherTheRepliesNorTheJournal(t *testing.T) {
	var allShared uint64
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			want, _ := runProgram(t, seed, 1)
			got, shared := runProgram(t, seed, []int{2, 5, 256}[seed%3])
			require.Equal(t, want.decided, got.decided, "the calls of Decide")
			if got.restoresReplies {
				got.answers = withoutRestored(got.answers, want.answers)
			}
			require.Equal(t, want.answers, got.answers, "the replies")
			require.Equal(t, want.events, got.events, "the journal")
			require.Equal(t, want.reminders, got.reminders, "the reminders")
			allShared += shared
		})
	}
	require.Positive(t, allShared, "the comparison proves nothing unless commands share appends")
}
