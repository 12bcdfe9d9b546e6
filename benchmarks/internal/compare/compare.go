package compare

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// Figures holds the values that one benchmark run measured, keyed by name. The main value has the
// key "".
type Figures = map[string]float64

// Samples holds the values from repeated runs, keyed first by the name of the measurement and then
// by the implementation (contender) that was measured.
type Samples map[string]map[string][]float64

// Chosen selects workloads from all by the comma-separated ids in only, and returns them in that
// order. If only is empty, it returns all. An unknown id is an error.
func Chosen[W any](all []W, only string, id func(W) string) ([]W, error) {
	if only == "" {
		return all, nil
	}
	var out []W
	for name := range strings.SplitSeq(only, ",") {
		before := len(out)
		for _, w := range all {
			if id(w) == name {
				out = append(out, w)
			}
		}
		if len(out) == before {
			return nil, fmt.Errorf("-only: there is no workload %q", name)
		}
	}
	return out, nil
}

// InTurn calls run once for each contender (a compared implementation) in each round, and collects
// the results. runs is the number of rounds. Alternating the contenders means that changes in the
// machine's speed affect them equally. InTurn stops at the first error.
func InTurn(runs int, contenders []string, run func(contender string) (Figures, error)) (Samples, error) {
	all := Samples{}
	for range runs {
		for _, c := range contenders {
			got, err := run(c)
			if err != nil {
				return nil, err
			}
			for figure, v := range got { //det:ok every figure for itself
				if all[figure] == nil {
					all[figure] = map[string][]float64{}
				}
				all[figure][c] = append(all[figure][c], v)
			}
		}
	}
	return all, nil
}

// Median returns the median of samples, and their range (maximum minus minimum) as a percentage of
// the median. Both are 0 if there are no samples.
func Median(samples []float64) (mid, spread float64) {
	if len(samples) == 0 {
		return 0, 0
	}
	s := slices.Sorted(slices.Values(samples))
	mid = (s[(len(s)-1)/2] + s[len(s)/2]) / 2
	return mid, 100 * (s[len(s)-1] - s[0]) / cmp.Or(mid, 1)
}

// Each calls f(i) for every i in [0, n), spread over atOnce goroutines, and returns the elapsed
// time. Each goroutine stops at its first error.
func Each(n, atOnce int, f func(i int) error) (time.Duration, error) {
	errs := make([]error, atOnce)
	var all sync.WaitGroup
	begun := time.Now()
	for k := range atOnce {
		all.Go(func() {
			for i := k; i < n && errs[k] == nil; i += atOnce {
				errs[k] = f(i)
			}
		})
	}
	all.Wait()
	return time.Since(begun), errors.Join(errs...)
}
