package simtest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
)

// minCampaign is the minimum number of seeds for which a test fails if a case declared with
// [World.Sometimes] never occurred. Fewer seeds may miss a rare case by chance.
const minCampaign = 200

// campaign accumulates statistics over all seeds of a test. They reveal a test that proves less
// than it seems to, for example because an expected case never occurs.
type campaign struct {
	mu     sync.Mutex
	counts map[string]int
	// searches counts the linearizability searches, one for each checked key of a [History].
	// undecided counts the searches that reached their step limit.
	searches, undecided int
	// histories counts the calls of [History.Check]. answered counts the calls whose history
	// contained at least one successful request.
	histories, answered int
	lastError           error // sample error from a history in which no request succeeded
	availability        Availability
}

// measured adds the availability figures of one seed to the totals. It does nothing if c is nil, as
// in the replay of a single seed.
func (c *campaign) measured(a Availability) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.availability.HealthyStopped += a.HealthyStopped
	c.availability.Requests += a.Requests
	c.availability.Answered += a.Answered
}

// checked counts one call of [History.Check]. answered is true if any request in the history
// succeeded; otherwise lastError is kept for the failure message. It does nothing if c is nil.
func (c *campaign) checked(answered bool, lastError error) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.histories++
	if answered {
		c.answered++
	} else if lastError != nil {
		c.lastError = lastError
	}
}

// searched counts one linearizability search; undecided is true if the search reached its step
// limit. It does nothing if c is nil.
func (c *campaign) searched(undecided bool) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.searches++
	if undecided {
		c.undecided++
	}
}

// Sometimes declares a case that at least one seed of the test should reach. what names the case,
// and times is how often it occurred in this world, which may be 0. A test with 200 or more seeds
// fails if the total over all seeds is 0.
func (w *World) Sometimes(what string, times int) {
	c := w.campaign
	if c == nil {
		return // replays and reruns aren't counted
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[what] += times
}

// finish logs the totals of all seeds. It fails the test if a case declared with [World.Sometimes]
// never occurred, if no request in any history succeeded, or if more than a tenth of the
// linearizability searches were undecided.
func (c *campaign) finish(t testing.TB, seeds int) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	var all, missing []string
	for _, what := range slices.Sorted(maps.Keys(c.counts)) {
		all = append(all, fmt.Sprintf("%s: %d", what, c.counts[what]))
		if c.counts[what] == 0 {
			missing = append(missing, what)
		}
	}
	if len(all) > 0 {
		t.Logf("in all seeds together: %s", strings.Join(all, "; "))
	}
	if c.availability != (Availability{}) {
		t.Logf("availability in all seeds together: %v", c.availability)
	}
	switch {
	case c.histories == 0 || c.answered > 0:
	case c.lastError != nil:
		t.Errorf("the histories prove nothing, because no request in any seed got an answer; one failed with: %v", c.lastError)
	default:
		t.Errorf("the histories prove nothing, because no request in any seed has returned; send requests with History.Call or History.Record, and let time pass")
	}
	if c.undecided*10 > c.searches {
		t.Errorf("the histories of %d of %d objects are undecided: %s", c.undecided, c.searches, undecidedFix)
	}
	if len(missing) > 0 && seeds >= minCampaign {
		t.Errorf("never happened in %d seeds: %s", seeds, strings.Join(missing, "; "))
	}
}
