package simtest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestShrinkingKeepsOnlyWhatTheFailureNeeds(t *testing.T) {
	text := FirstFailure(t, 7, func(w *World) {
		w.SetSwarm(Swarm{Crash: 5 * time.Second, Pause: time.Second, PauseMax: time.Second, RestartMax: time.Second,
			Sever: time.Second, SkewMax: time.Second})
		for i := range w.Size("nodes", 4) {
			w.Node(fmt.Sprint("n", i))
		}
		seen := false
		w.Load(Load{}, func(c *Client) { seen = seen || c.Number() == 300 })
		w.Chaos(time.Minute)
		if w.nodes[0].Process() > 1 && seen {
			w.Failf("a node was restarted")
		}
		if len(w.used.operations) < 100 {
			w.Failf("another failure, which smaller runs must not be mistaken for")
		}
	})
	require.Contains(t, text, "a node was restarted")
	require.Contains(t, text, "to 2 (operations: 1, faults: 1, lost or late calls: 0; nodes: 1)")
	require.Contains(t, text, "-sim.off=SkewMax")
}

func TestShrinkingEndsWithItsBudget(t *testing.T) {
	runs := 0
	s, _ := onTrial(t, func(w *World) {
		runs++
		w.Until("the load ends", time.Hour, w.Load(Load{}, func(*Client) {}))
		w.Failf("always")
	})
	s.budget = 0
	require.NotContains(t, reportOf(t, s, 7), "shrunk")
	require.Equal(t, 2, runs, "the seed, and the run for the details")
}

func TestPlansSurviveTheCommandLine(t *testing.T) {
	p := plan{
		off: []string{"Stale"}, sizes: map[string]int{"bank accounts; 'all'": 2}, from: time.Second, until: 90*time.Second + 1,
		operations: []operationID{{0, 1}, {0, 2}, {0, 3}, {1, 4}}, faults: []injection{{1, "one-way", 1500 * time.Nanosecond, 9}}, mishaps: []mishap{},
	}
	const keep = "size.bank+accounts%3B+%27all%27=2;from=1s;until=1m30.000000001s;ops=0:1-3,1:4;faults=1:one-way:1.5µs:9;lost="
	require.Equal(t, " -sim.keep='"+keep+"' -sim.off=Stale", p.flags())
	parsed, err := parsePlan(" stale, ", keep)
	require.NoError(t, err)
	require.Equal(t, p, parsed)
	for _, bad := range []string{"ops=1", "ops=0:1-99999999999", "lost=zz:1", "lost=a:9", "until=soon", "size.nodes=0", "nodes=3"} {
		_, err := parsePlan("", bad)
		require.ErrorContains(t, err, "copy the whole flag", bad)
	}
	_, err = parsePlan("Crashes", "")
	require.ErrorContains(t, err, `has no field "Crashes"`)
}

// paying calls a service for several orders, and then calls fail.
func paying(fail func()) func(w *World) {
	return func(w *World) {
		s := NewService(w, "payments", func(string) (string, error) { return "<ok>", nil })
		w.Node("a").Do(func() {
			for _, order := range []string{"order-1", "order-17", "order-2"} {
				withSwarm(w, func(s *Swarm) { s.AnswerLost = map[bool]float64{true: 1}[order == "order-1"] })
				_, _ = s.Call(context.Background(), order)
			}
		})
		fail()
	}
}

func TestAStoryIsToldHoweverTheTestFails(t *testing.T) {
	for name, fail := range map[string]func(outer *trial){
		"a panic":                  func(*trial) { panic("order-1 is wrong") },
		"a panic without an id":    func(*trial) { panic("the total is wrong") },
		"Errorf of the outer test": func(outer *trial) { outer.Errorf("wrong") },
		"Fatalf of the outer test": func(outer *trial) { outer.Fatalf("wrong") },
	} {
		s, outer := onTrial(t, nil)
		s.script, s.budget = paying(func() { fail(outer) }), 0
		text := reportOf(t, s, 7)
		require.Regexp(t, `story of order-1:\n.*a → payments  order-1 = <ok>  !! the answer was lost`, text, name)
		require.NotContains(t, text, "order-17", name)
	}
}

func TestAFailureThatDoesNotRepeatIsStillReported(t *testing.T) {
	runs := 0
	text := failing(t, func(w *World) {
		w.Crash(w.Node("a"))
		runs++
		if runs == 1 {
			w.Failf("only once")
		}
	})
	require.Regexp(t, `(?s)didn't fail in the same way again.*only once.*a killed`, text)
}

func TestAPageIsWrittenOrTheReportSaysWhyNot(t *testing.T) {
	s, _ := onTrial(t, paying(func() { panic("order-1 is <wrong>") }))
	s.pages = filepath.Join(t.TempDir(), "new")
	require.Contains(t, reportOf(t, s, 7), "diagram: file://"+filepath.ToSlash(s.pages))
	files, err := filepath.Glob(filepath.Join(s.pages, "*-seed7-*.html"))
	require.NoError(t, err)
	require.Len(t, files, 1)
	html, err := os.ReadFile(files[0])
	require.NoError(t, err)
	require.Contains(t, string(html), "order-1 is &lt;wrong&gt;")

	s, _ = onTrial(t, s.script)
	s.pages = files[0]
	require.Regexp(t, `(?s)diagram: not written: .*-sim.pages.*order-1 is <wrong>`, reportOf(t, s, 7))
}

func TestASkipInAScriptSkipsTheTest(t *testing.T) {
	var inner *testing.T
	t.Run("skipped", func(t *testing.T) {
		inner = t
		Run(t, 3, func(w *World) { w.Node("a").Do(func() { w.T().Skip("not today") }) })
	})
	require.True(t, inner.Skipped())
}

func TestDescriptionsAreTheSameInEveryRun(t *testing.T) {
	type inner struct{ N *int }
	type message struct {
		Empty  struct{}
		Items  map[string]inner
		Raw    []byte
		hidden time.Duration
		Next   *message
	}
	m := &message{Items: map[string]inner{"b": {new(2)}, "a": {}}, Raw: []byte{0, 1}, hidden: 3}
	require.Equal(t, "message{Items:{a:{} b:{N:2}} Raw:(2 bytes) hidden:3}", describe(m))
	m.Next = m
	require.LessOrEqual(t, len([]rune(describe(m))), describeBytes)
}

func TestCleanupRunsAfterEachWorld(t *testing.T) {
	var order []int
	require.NoError(t, Measure(1, func(w *World) {
		w.T().Cleanup(func() { order = append(order, 1) })
		w.T().Cleanup(func() { order = append(order, 2) })
	}))
	require.Equal(t, []int{2, 1}, order)
}
