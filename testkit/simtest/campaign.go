package simtest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
)

// minCampaign is the number of seeds from which on a test fails if something expected
// never happened.
const minCampaign = 200

// campaign counts expected events over all seeds of a test. If an expected event never
// happens, the test proves less than it seems to.
type campaign struct {
	mu     sync.Mutex
	counts map[string]int
	// searches counts the checked objects of histories, undecided those without a result.
	searches, undecided int
	// histories counts the checks of histories, and answered those that found a request with an answer.
	histories, answered int
	lastError           error // of a request in a history without answers
	availability        Availability
}

// measured adds the availability of a world. A single seed has no campaign.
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

// checked counts the check of a history. A single seed has no campaign.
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

// searched counts the check of one object of a history. A single seed has no campaign.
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

// Sometimes declares something that should happen in some worlds, and how often it happened
// in this one. A test of 200 seeds or more fails if it never did.
func (w *World) Sometimes(what string, times int) {
	c := w.campaign
	if c == nil {
		return // a single seed
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[what] += times
}

// finish logs the totals, and fails the test if something never happened.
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
