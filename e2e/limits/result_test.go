package limits_test

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/saga"
)

// checkResult compares a finished saga with the calls that the provider has received from it.
func checkResult(d saga.Details, calls []request, rounds int, cancelled bool) error {
	var state matter
	if err := json.Unmarshal(d.State, &state); err != nil {
		return err
	}
	last := map[string]request{} // by key
	for _, c := range calls {
		if _, undone := last[c.ActionKey+":compensate"]; undone && !c.compensates() {
			return fmt.Errorf("%s has begun after its compensation", c.Key)
		}
		last[c.Key] = c
	}
	// A branch that ran after its result was stored would have a later receipt than the stored one.
	stored := storedBranches(d)
	for _, c := range calls {
		if !c.compensates() {
			continue
		}
		want := stored[path.Base(c.ActionKey)]
		if string(c.Succeeded) != strings.Join(want, ",") {
			return fmt.Errorf("%s was told that the branches %q have succeeded, but the journal has %q", c.Key, c.Succeeded, want)
		}
		for _, b := range want {
			if receipt := last[c.BranchKey(b)].receipt(); !slices.Contains(c.State.Receipts, receipt) {
				return fmt.Errorf("%s has received %q, without the result of the branch's last call, %s", c.Key, c.State.Receipts, receipt)
			}
		}
	}
	var receipts []string
	for _, c := range slices.CompactFunc(slices.Clone(calls), func(a, b request) bool { return a.ActionKey == b.ActionKey }) {
		if _, undone := last[c.ActionKey+":compensate"]; undone != (d.Status == saga.Compensated) {
			return fmt.Errorf("the saga is %s; compensation of %s called: %v", d.Status, c.ActionKey, undone)
		}
		for _, b := range stored[path.Base(c.ActionKey)] {
			receipts = append(receipts, last[c.BranchKey(b)].receipt())
		}
	}
	switch refused := state.Refused != ""; {
	case d.Status == saga.Completed && (refused || len(receipts) != rounds*len(branches) || !slices.Equal(receipts, state.Receipts)):
		return fmt.Errorf("the saga has completed with the state %+v, and the last calls of its branches were %q", state, receipts)
	case d.Status == saga.Compensated && !(refused && strings.Contains(d.Cause, errRefused.Error()) || cancelled && strings.Contains(d.Cause, "no need")):
		return fmt.Errorf("the saga was compensated without a reason: %s", d.Cause)
	}
	return nil
}

// storedBranches returns the sorted names of the branches whose results are in a saga's history,
// for each visit of a step, such as "draft:2".
func storedBranches(d saga.Details) map[string][]string {
	stored, results := map[string][]string{}, map[string]int{}
	for _, e := range d.History {
		if visit, branch, isResult := strings.Cut(e.Step, "."); isResult {
			results[e.Step]++
			if n := results[e.Step]; n > 1 {
				visit = fmt.Sprint(visit, ":", n)
			}
			stored[visit] = append(stored[visit], branch)
			slices.Sort(stored[visit])
		}
	}
	return stored
}
