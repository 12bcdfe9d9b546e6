package shutdown

import (
	"maps"
	"slices"
	"sync"
)

// Calls records which of the program's functions a component is running on the system's executor,
// outside any actor. The end of a shutdown waits for such calls, and names those that don't return.
// The zero value is ready for use, and is safe for concurrent use.
type Calls struct {
	mu      sync.Mutex
	running map[string]int // number of unfinished calls, by name
}

// Begin records the start of a call, and returns the function that records its end. name describes
// the called function to the program's author.
func (c *Calls) Begin(name string) (end func()) {
	c.add(name, 1)
	return func() { c.add(name, -1) }
}

func (c *Calls) add(name string, calls int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running == nil {
		c.running = map[string]int{}
	}
	c.running[name] += calls
	if c.running[name] == 0 {
		delete(c.running, name)
	}
}

// Running returns the sorted names of the unfinished calls.
func (c *Calls) Running() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.running))
}
