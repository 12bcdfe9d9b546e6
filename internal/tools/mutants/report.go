package main

import (
	"errors"
	"fmt"
	"io"
	"sync"
)

// report collects the results of the mutants, and prints each result as soon as it is known.
type report struct {
	out     io.Writer
	mutants []mutant

	mu       sync.Mutex
	done     int
	verdicts []verdict // verdicts[i] is the result for mutants[i]
}

func (r *report) add(i int, v verdict) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.verdicts[i] = v
	r.done++
	fmt.Fprintf(r.out, "%3d of %d  %s\n", r.done, len(r.mutants), r.row(i))
}

// row formats the result of mutant i as one line of the table.
func (r *report) row(i int) string {
	m, v := r.mutants[i], r.verdicts[i]
	what := "SURVIVED  " + m.breaks
	switch {
	case v.err != nil:
		what = "ERROR     " + v.err.Error()
	case v.caught:
		what = "caught    " + v.how + " of " + v.by.pkg()
	}
	return fmt.Sprintf("%-58s %4.0f s  %s", m.name, v.took.Seconds(), what)
}

// end prints the results of all mutants in their listed order. It returns an error if the
// percentage of caught mutants is below least, or if any mutant could not be tested.
func (r *report) end(least float64) error {
	fmt.Fprintln(r.out)
	var errs []error
	caught := 0
	for i, v := range r.verdicts {
		fmt.Fprintln(r.out, r.row(i))
		if v.err != nil {
			errs = append(errs, v.err)
		} else if v.caught {
			caught++
		}
	}
	counted := len(r.mutants) - len(errs)
	share := 100 * float64(caught) / float64(max(counted, 1))
	fmt.Fprintf(r.out, "\n%d mutants: %d caught, %d survived (%.1f %% caught), %d errors of the list\n",
		len(r.mutants), caught, counted-caught, share, len(errs))
	if share < least {
		errs = append(errs, fmt.Errorf("%.1f %% of the mutants were caught, want %g %%: write the test that is missing", share, least))
	}
	return errors.Join(errs...)
}
