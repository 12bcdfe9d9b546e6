package compare_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// TestMain also acts as the program that the tests start.
func TestMain(m *testing.M) {
	switch os.Args[len(os.Args)-1] {
	case "serve":
		compare.Serve("here " + os.Getenv("NUMBER"))
	case "run":
		_ = compare.Report(compare.Figures{"": 1.5})
	case "fail":
		fmt.Fprintln(os.Stderr, "why it failed")
		os.Exit(1)
	default:
		os.Exit(m.Run())
	}
}

func TestStartAndRunReturnAChildProcessOutputOrItsFailure(t *testing.T) {
	where, stop, err := compare.Start([]string{"NUMBER=7"}, "serve")
	require.NoError(t, err)
	require.Equal(t, "here 7", where)
	got, err := compare.Run(nil, "run")
	require.NoError(t, err)
	require.Equal(t, compare.Figures{"": 1.5}, got)
	stop() // returns, so the process has ended
	_, err = compare.Run(nil, "fail")
	require.ErrorContains(t, err, "why it failed")
	_, _, err = compare.Start(nil, "fail")
	require.Error(t, err)
}

func TestInTurnAlternatesContendersAndCollectsTheirSamples(t *testing.T) {
	var order []string
	got, err := compare.InTurn(2, []string{"a", "b"}, func(c string) (compare.Figures, error) {
		order = append(order, c)
		return compare.Figures{"": float64(len(order))}, nil
	})
	require.NoError(t, err)
	require.Equal(t, []string{"a", "b", "a", "b"}, order)
	require.Equal(t, compare.Samples{"": {"a": {1, 3}, "b": {2, 4}}}, got)
	_, err = compare.InTurn(2, []string{"a"}, func(string) (compare.Figures, error) { return nil, errors.New("lost") })
	require.EqualError(t, err, "lost")
}

func TestMedianReturnsTheMiddleValueAndTheSpreadInPercent(t *testing.T) {
	mid, spread := compare.Median([]float64{3, 1, 2})
	require.Equal(t, 2.0, mid)
	require.Equal(t, 100.0, spread)
	mid, spread = compare.Median(nil)
	require.Zero(t, mid+spread)
}

func rows() []compare.Row {
	two := map[string][]float64{"bare": {10}, "actor": {20}}
	return []compare.Row{
		{ID: "A", What: "round trip", Unit: "µs", Contenders: []string{"bare", "actor"}, Samples: two},
		{ID: "B", What: "one way", Unit: "k/s", Higher: true, Contenders: []string{"bare", "actor"}, Samples: two},
		{ID: "C", What: "memory", Unit: "B", Contenders: []string{"actor"}, Samples: two},
	}
}

func TestTablePrintsEachMeasurementWithItsRatioToTheBase(t *testing.T) {
	var b strings.Builder
	require.NoError(t, compare.Table(&b, rows()))
	var lines []string
	for line := range strings.Lines(b.String()) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	require.Equal(t, []string{
		"id what base measured unit of the base",
		"A round trip bare 10 ±0 % actor 20 ±0 % µs 2.00",
		"B one way bare 10 ±0 % actor 20 ±0 % k/s 2.00",
		"C memory actor 20 ±0 % B",
	}, lines)
}

func ExampleTable() {
	_ = compare.Table(os.Stdout, []compare.Row{{ID: "A", What: "ask", Unit: "µs", Contenders: []string{"actor"}, Samples: map[string][]float64{"actor": {2, 3, 4}}}})
	// Output:
	// id  what  base       measured  unit  of the base
	//    A   ask        actor 3 ±33 %    µs
}
