package scenarios_test

import (
	"cmp"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

var (
	flagFlaws = flag.Int("flaws", 0, "find, shrink and print each flaw of the kiosk so many times, under a long load")
	flagFail  = flag.Bool("flaws.fail", false, "let each flaw of the kiosk fail its test; the test sets this for its child processes")
)

func TestSagasAndProjectionsSurviveChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 1, shopping(flawless, 10*time.Second, drawn))
}

func TestShardedEntitiesAreLinearizable(t *testing.T) {
	simtest.Run(t, 1, restocking(flawless, 3, simtest.Load{For: 20 * time.Second}, true))
}

func TestAReportShowsTheCauseOfAFlaw(t *testing.T) {
	short.Skip(t, "it searches many cases")
	d, rounds, swarm := 3*time.Second, 1, func(w *simtest.World) simtest.Swarm { // finds a flaw with the first seeds
		s := w.Swarm()
		s.AnswerLost, s.DiskDoubt = 0.2, 0.15
		return s
	}
	if *flagFlaws > 0 {
		d, rounds, swarm = time.Minute, *flagFlaws, drawn
	}
	for name, c := range map[string]struct {
		script func(w *simtest.World)
		shows  string
	}{
		"double charge": {shopping(keyPerAttempt, d, swarm),
			`(?s)charged twice.*the story of order-.*→ payments +charge\{.*/\d .*(!!|FAULT).*→ payments +charge\{.*/\d `},
		"missing compensation": {shopping(noCompensation, d, swarm),
			`(?s)must hold one item.*kiosk_test.go.*the story of order-.*shelf/shelf-\d stores.*By:1.*payments.*= false.*card declined`},
		"repeated projection": {shopping(countsRepeats, d, swarm),
			`(?s)the table counts.*the story of shelf-.*(saves its offset .*!! .*NOT stored|read again)`},
		"repeated request": {restocking(noDeduplication, 3, simtest.Load{For: d}, true),
			`(?s)not linearizable.*the story of shelf-.*!! .*stores #\d+ adjusted`},
	} {
		t.Run(name, func(t *testing.T) {
			if *flagFail {
				simtest.Run(t, 100, c.script)
				return
			}
			var sizes []int
			for round := range rounds {
				began := time.Now()
				text := firstFailure(t, 1+100*round)
				t.Logf("after %v: %s", time.Since(began).Round(time.Second/10), text)
				require.Regexp(t, c.shows, text)
				events := regexp.MustCompile(`shrunk from \d+ events to (\d+)`).FindStringSubmatch(text)
				require.NotNil(t, events)
				n, err := strconv.Atoi(events[1])
				require.NoError(t, err)
				sizes = append(sizes, n)
			}
			slices.Sort(sizes)
			require.LessOrEqual(t, sizes[(rounds-1)/2], 30, "the median of %v", sizes)
		})
	}
}

// firstFailure searches for a failing seed of the test t, from the seed first on, and returns its
// report. It also checks that the report fits one screen, and that the command in it replays the
// failure.
func firstFailure(t *testing.T, first int) string {
	t.Helper()
	const screenLines = 42
	text := failureReport(t, "-sim.first="+strconv.Itoa(first), "-sim.budget=1h")
	require.LessOrEqual(t, strings.Count(text, "\n"), screenLines, text)

	replay := []string{"-sim.quiet"}
	for word := range strings.FieldsSeq(strings.Split(text, "\n")[1]) {
		if strings.HasPrefix(word, "-sim.") {
			replay = append(replay, word)
		}
	}
	_, want, _ := strings.Cut(text, "broken:")
	_, got, _ := strings.Cut(failureReport(t, replay...), "broken:")
	require.NotEmpty(t, want)
	require.Equal(t, want, got, "the replay of\n%s", text)
	return text
}

// reportInOutput matches the simulator's report in the output of a failed test: the line before
// the replay command, and all indented lines after it.
var reportInOutput = regexp.MustCompile(`.*\n +replay: .*(\n .*)*`)

// failureReport runs the test t with the given flags in a child process, where it may fail without
// failing t, and returns the simulator's report.
func failureReport(t *testing.T, flags ...string) string {
	t.Helper()
	program, err := os.Executable()
	require.NoError(t, err)
	pages := cmp.Or(flag.Lookup("sim.pages").Value.String(), t.TempDir())
	// One processor runs the seeds in order, so the report names no other seeds that fail.
	flags = append(flags, "-test.cpu=1", "-test.run=^"+t.Name()+"$", "-sim.pages="+pages,
		"-flaws.fail", "-flaws="+strconv.Itoa(*flagFlaws))
	output, err := exec.CommandContext(t.Context(), program, flags...).Output()
	require.Error(t, err, "the flaw had to fail the test:\n%s", output)
	report := reportInOutput.Find(output)
	require.NotEmpty(t, report, "the output has no report:\n%s", output)
	return string(report)
}

// BenchmarkFiveNodes measures how much faster than real time a cluster runs under load: five nodes with persistent
// entities, 20 operations a second for five minutes, and the check of the history.
func BenchmarkFiveNodes(b *testing.B) {
	for name, faults := range map[string]bool{"calm": false, "chaos": true} {
		b.Run(name, func(b *testing.B) {
			var virtual time.Duration
			script := restocking(flawless, 5, simtest.Load{Rate: 20, For: 5 * time.Minute}, faults)
			for seed := uint64(1); b.Loop(); seed++ {
				require.NoError(b, simtest.Measure(seed, func(w *simtest.World) {
					script(w)
					virtual += w.Elapsed()
				}))
			}
			b.ReportMetric(virtual.Seconds()/b.Elapsed().Seconds(), "x-real-time")
		})
	}
}
