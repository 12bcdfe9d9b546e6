package shardingtest

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/sharding"
)

// together calls f with each number below count, all at once, and returns the results.
func together(count int, f func(i int) error) []error {
	var group sync.WaitGroup
	errs, start := make([]error, count), make(chan struct{})
	for i := range count {
		group.Go(func() {
			<-start
			errs[i] = f(i)
		})
	}
	close(start)
	group.Wait()
	return errs
}

// After a failover, the former host's save can meet that of its successor.
func (t *trial[S]) racingSaves() {
	const ids, writers = 5, 8
	before := 0 // how many states earlier races have used
	for i := range ids {
		id, version := fmt.Sprint("race-", i), ""
		for range 2 { // the first save of an id usually has its own statement, or its own condition
			version = t.race(id, version, before+1, writers)
			before += writers
		}
	}
}

// race lets several writers replace one version, with the states from the number first on. It returns the
// winner's version.
func (t *trial[S]) race(id, version string, first, writers int) string {
	versions := make([]string, writers)
	errs := together(writers, func(i int) (err error) {
		versions[i], err = t.save(id, first+i, version)
		return err
	})
	var winners []int
	for i, err := range errs {
		// A store may refuse a save that overlaps another, as S3 does with the status 409. Troupe repeats it.
		if err != nil && !errors.Is(err, sharding.ErrConflict) {
			versions[i], err = t.save(id, first+i, version)
		}
		if err == nil {
			winners = append(winners, i)
		} else if !errors.Is(err, sharding.ErrConflict) {
			t.Fatalf("repeated save of %q over version %q: %v", id, version, err)
		}
	}
	if len(winners) != 1 {
		t.Fatalf("%d of %d concurrent saves of %q over version %q have succeeded, want 1: compare and write in one atomic step",
			len(winners), writers, id, version)
	}
	t.wantStored(id, first+winners[0], versions[winners[0]])
	return versions[winners[0]]
}

// An entity that started with an old state and a new version would overwrite the changes between them.
func (t *trial[S]) loadsDuringSaves() {
	const saves, readers, loadsMax = 30, 3, 300
	type loaded struct {
		state   *S
		version string
	}
	var (
		version = t.mustSave("ada", 1, "")
		numbers = map[string]int{version: 1} // the number of each version's state
		seen    [readers][]loaded
		saved   atomic.Bool
	)
	write := func() (err error) {
		defer saved.Store(true)
		for n := 2; n <= saves && err == nil; n++ {
			version, err = t.save("ada", n, version)
			numbers[version] = n
		}
		return err
	}
	errs := together(readers+1, func(i int) error {
		if i == readers {
			return write()
		}
		for !saved.Load() && len(seen[i]) < loadsMax {
			// A load may fail, for example if it notices that the state has changed while it was reading.
			state, version, err := t.store.Load(t.Context(), "ada")
			if err != nil {
				break
			}
			seen[i] = append(seen[i], loaded{state, version})
		}
		return nil
	})
	if err := errs[readers]; err != nil {
		t.Fatalf("save during loads: %v", err)
	}
	for _, loads := range seen {
		for _, l := range loads {
			n, ok := numbers[l.version]
			if !ok {
				t.Fatalf("a load has returned version %q, which no save has returned", l.version)
			}
			if err := t.compare(l.state, n); err != nil {
				t.Fatalf("load of version %q: %v: read the state and its version in one step", l.version, err)
			}
		}
	}
}

// callsMax is how many loads a host makes at once for one entity type, and how many saves.
const callsMax = 256

func (t *trial[S]) fullConcurrency() {
	id := func(i int) string { return fmt.Sprint("entity-", i) }
	var versions [callsMax]string
	errs := together(2*callsMax, func(i int) (err error) {
		if i < callsMax {
			versions[i], err = t.save(id(i), i+1, "")
		} else {
			_, _, err = t.store.Load(t.Context(), id(i))
		}
		return err
	})
	if err := cmp.Or(errs...); err != nil {
		t.Fatalf("%d loads and %[1]d saves at once: %v: let calls wait for a connection, as with sql.DB.SetMaxOpenConns", callsMax, err)
	}
	for i, version := range versions {
		t.wantStored(id(i), i+1, version)
	}
}
