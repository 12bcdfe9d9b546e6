package repair

import (
	"fmt"
	"sync"
	"sync/atomic"
)

// maxWorkers is the number of ids that a copy to a database processes concurrently. Each id needs
// several round trips, whose latency would otherwise dominate the copy.
const maxWorkers = 64

// forEach calls f for each id and its index. The calls are concurrent if the destination store has
// an Import method for bulk appends. After a failure forEach starts no further call, and returns
// the error of the first id that has failed.
func (c *copier) forEach(ids []string, f func(i int, id string) error) error {
	errs := make([]error, len(ids))
	var taken atomic.Int64
	work := func() {
		for {
			i := int(taken.Add(1)) - 1
			if i >= len(ids) {
				return
			}
			errs[i] = f(i, ids[i])
			if errs[i] != nil {
				taken.Store(int64(len(ids)))
			}
		}
	}
	var workers sync.WaitGroup
	if _, ok := c.to.(importer); ok {
		for range min(len(ids), maxWorkers) - 1 {
			workers.Go(work)
		}
	}
	work()
	workers.Wait()
	for i, err := range errs {
		if err != nil {
			return copyError(ids[i], err)
		}
	}
	return nil
}

func copyError(id string, err error) error { return fmt.Errorf("copy %q: %w", id, err) }
