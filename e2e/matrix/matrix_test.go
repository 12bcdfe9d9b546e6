// The matrix runs ordinary workloads under ordinary events, on default settings, and scores how much of the possible work a cluster does.
//
//	make matrix            the whole table, as Markdown for the sizing page
//	.ci/run --only matrix  the short form
//
// Each cell is a simulated cluster of three hosts and several fronts, so a seed determines its score. -run 'Matrix/^users$/^pause$' selects cells.
package matrix_test

// Read the files in this order: workloads, events, cell, service, bystanders, bottleneck, ledger.

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var (
	form = flag.String("matrix", "", "the form of the matrix to run: short or full")
	seed = flag.Uint64("matrix.seed", 1, "the seed of each cell")
)

// knownFailure describes a cell that misses its target in one period.
type knownFailure struct {
	floor float64 // the lowest accepted score of that period, a little below the scores of seeds 1 to 8
	why   string
}

func (k knownFailure) accepts(s score) bool { return s.percent >= k.floor && s.misses <= 1 }

var knownFailures = map[string]knownFailure{
	"users/overload": {78, "after half a minute too many asks are admitted again, and their work ends too late"},
	"long/overload":  {55, "too few asks are admitted until four timeouts have passed"},
	"long/rolling":   {99.3, "a leaving host cuts off work at HandOffTimeout"},
}

// shortForm lists the events that the short form runs for all workloads.
var shortForm = []string{"pause", "overload", "rolling"}

func TestMatrix(t *testing.T) {
	if *form == "" {
		t.Skip("needs -matrix short or -matrix full")
	}
	require.Contains(t, []string{"short", "full"}, *form)
	columns := slices.DeleteFunc(slices.Clone(events), func(e event) bool { return *form == "short" && !slices.Contains(shortForm, e.name) })
	table := [][]string{{"Workload"}, {"---"}}
	for _, e := range columns {
		table[0], table[1] = append(table[0], e.name), append(table[1], "--:")
	}
	for _, w := range workloads {
		row := []string{w.name}
		t.Run(w.name, func(t *testing.T) {
			for _, e := range columns {
				text := "–"
				if !e.addsHosts || !w.persistent {
					t.Run(e.name, func(t *testing.T) { judge(t, w, e, &text) })
				}
				row = append(row, text)
			}
		})
		table = append(table, row)
	}
	for _, row := range table {
		fmt.Println("|", strings.Join(row, " | "), "|")
	}
}

// judge runs a cell, and sets its text in the table.
func judge(t *testing.T, w workload, e event, text *string) {
	*text = "**invalid**"
	got, err := runCell(*seed, w, e)
	require.NoError(t, err)
	failure, known := knownFailures[w.name+"/"+e.name]
	*text = strings.TrimSuffix(fmt.Sprintf("%.1f", got.percent), ".0")
	switch {
	case got.passes() && known:
		t.Logf("%v; the cell passes, though it is a known failure", got)
	case got.passes():
	case known && !failure.accepts(got):
		*text = "**" + *text + "**"
		t.Errorf("%v; periods below their targets: %d; the known failure covers one period, down to %v %%", got, got.misses, failure.floor)
	case known:
		*text = "**" + *text + "**"
		t.Logf("%v; that is known: %s", got, failure.why)
	default:
		*text = "**" + *text + "**"
		t.Error(got)
	}
}

func TestKnownFailuresNameCells(t *testing.T) {
	for name, failure := range knownFailures {
		require.Positive(t, failure.floor, name)
		row, column, _ := strings.Cut(name, "/")
		require.True(t, slices.ContainsFunc(workloads, func(w workload) bool { return w.name == row }), name)
		require.True(t, slices.ContainsFunc(events, func(e event) bool { return e.name == column }), name)
	}
}

func TestACellNoticesEachPlantedFlaw(t *testing.T) {
	brief := event{run: func(c *cell) {
		c.askBystanders(c.fronts[0])
		c.expectAnswers(99.9, c.passing(2*time.Second))
	}}
	for _, c := range []struct {
		flaw          flaw
		tells, passes bool
		unsafe        string
	}{
		{flaw: noFlaw, passes: true},
		{flaw: ignoresJobs},
		{flaw: ignoresJobs, tells: true},
		{flaw: ignoresBystanders, unsafe: "of bystanders have failed"},
		{flaw: worksTwice, unsafe: "has done"},
		{flaw: onlyAnswers, unsafe: "has done"},
		{flaw: deniesWork, unsafe: "has done"},
	} {
		got, err := runCell(1, workload{entities: 20, frontCount: 1, tells: c.tells, flaw: c.flaw}, brief)
		if c.unsafe != "" {
			require.ErrorContains(t, err, c.unsafe, "%+v", c)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, c.passes, got.passes(), "%+v: %v", c, got)
	}
}

func TestPopularEntitiesKeepUpOnlyIfTheyShareAppends(t *testing.T) {
	calm := event{run: func(c *cell) { c.expectAnswers(all, c.passing(2*time.Second)) }}
	w := workloads[slices.IndexFunc(workloads, func(w workload) bool { return w.popular })]
	for _, w.flaw = range []flaw{noFlaw, sharesNoAppends} {
		got, err := runCell(1, w, calm)
		require.NoError(t, err)
		require.Equal(t, w.flaw == noFlaw, got.passes(), "%v", got)
	}
}

func TestASaturatedPeriodCountsOnlyUsefulWorkWithinIt(t *testing.T) {
	l := ledger{requests: []*request{
		{work: 4 * time.Second, ended: 12 * time.Second, succeeded: true}, // half of it lies in the period
		{work: 3 * time.Second, ended: 15 * time.Second, succeeded: true},
		{work: 5 * time.Second, ended: 20 * time.Second},
	}}
	p := period{from: 10 * time.Second, until: 20 * time.Second, slots: 1, target: 90}
	require.InDelta(t, 50, l.score(p).percent, 0.001)
	require.False(t, l.score(p).passes())
	p.slots = 0
	require.False(t, l.score(p).passes(), "a period without requests proves nothing")
}
