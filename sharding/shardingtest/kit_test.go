package shardingtest_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/shardingtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type cart struct {
	Owner string
	Items map[string]int
}

func cartNumber(n int) *cart {
	return &cart{Owner: fmt.Sprint("owner ", n), Items: map[string]int{fmt.Sprint("item ", n%3): n}}
}

type row struct {
	state   *cart
	version string
	saves   int
}

// A fault is a mistake that the author of a store may make.
type fault string

// memory is a correct store, unless it has a fault. Its calls take virtual time, which makes the
// concurrent calls of the kit overlap in every run.
type memory struct {
	fault fault
	calls atomic.Int32 // how many calls are in progress

	mu   sync.Mutex
	rows map[string]row
}

func newMemory(f fault) *memory { return &memory{fault: f, rows: map[string]row{}} }

func (m *memory) key(id string) string {
	switch m.fault {
	case "ignores case":
		return strings.ToLower(id)
	case "uses the id as a path":
		return path.Join("carts", id)
	case "shortens long ids":
		return id[:min(len(id), 169)]
	case "replaces invalid UTF-8":
		return strings.ToValidUTF8(id, "\uFFFD")
	case "ends an id at a zero byte":
		id, _, _ = strings.Cut(id, "\x00")
	}
	return id
}

// connect stands for the round trip to a server.
func (m *memory) connect(ctx context.Context) error {
	calls := m.calls.Add(1)
	defer m.calls.Add(-1)
	time.Sleep(2 * time.Millisecond)
	if m.fault == "opens a connection for each call" && calls > 100 {
		return errors.New("too many clients")
	}
	return ctx.Err()
}

func (m *memory) read(id string) (r row, found bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, found = m.rows[m.key(id)]
	return r, found
}

func (m *memory) Load(ctx context.Context, id string) (*cart, string, error) {
	if err := m.connect(ctx); err != nil && m.fault == "takes any error for a missing state" {
		return nil, "", nil
	} else if err != nil {
		return nil, "", err
	}
	r, found := m.read(id)
	switch {
	case m.fault == "reports an unknown id as an error" && !found:
		return nil, "", errors.New("no rows")
	case m.fault == "returns an empty state for an unknown id" && !found:
		return &cart{}, "", nil
	case m.fault == "returns an empty state after a deletion" && found && r.state == nil:
		r.state = &cart{}
	case m.fault == "returns no version after a deletion" && r.state == nil:
		r.version = ""
	case m.fault == "reads the state and then the version":
		time.Sleep(3 * time.Millisecond)
		later, _ := m.read(id)
		r.version = later.version
	}
	return r.state, r.version, nil
}

func (m *memory) Save(ctx context.Context, id string, state *cart, version string) (string, error) {
	before, _ := m.read(id)
	switch err := m.connect(ctx); {
	case err != nil && m.fault == "takes any error for a conflict":
		return "", sharding.ErrConflict
	case err != nil && m.fault == "ignores the error of a save":
		return version + "0", nil
	case err != nil:
		return "", err
	case m.fault == "refuses a binary id only in Save" && !utf8.ValidString(id):
		return "", errors.New("invalid byte sequence")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	old, found := m.rows[m.key(id)]
	matches := old.version == version
	switch {
	case m.fault == "compares and then inserts" && version == "", m.fault == "compares and then updates" && version != "":
		matches = before.version == version
	case m.fault == "inserts without a condition" && version == "", m.fault == "updates without a condition" && version != "",
		m.fault == "deletes without a condition" && state == nil, m.fault == "inserts whatever the version" && !found:
		matches = true
	}
	if !matches && m.fault == "has its own error for a conflict" {
		return "", errors.New("precondition failed")
	} else if !matches {
		return "", fmt.Errorf("cart %q: %w", id, sharding.ErrConflict)
	}
	next := m.nextRow(old, state)
	if m.fault != "removes a deleted row" || state != nil {
		m.rows[m.key(id)] = next
	} else {
		delete(m.rows, m.key(id))
	}
	return next.version, nil
}

func (m *memory) nextRow(old row, state *cart) row {
	next := row{state: state, saves: old.saves + 1}
	next.version = strconv.Itoa(next.saves)
	switch {
	case m.fault == "returns no version":
		next.version = ""
	case m.fault == "uses the content as the version":
		next.version = fmt.Sprint(state)
	case m.fault == "counts from 1 again after a deletion" && state == nil:
		next.saves = 0
	case state == nil:
	case m.fault == "loses a field":
		state.Owner = ""
	case m.fault == "merges a state with the stored one" && old.state != nil && state.Items != nil:
		merged := maps.Clone(old.state.Items)
		maps.Copy(merged, state.Items)
		state.Items = merged
	case m.fault == "takes an empty state for a deletion" && state.Owner == "":
		next.state = nil
	}
	return next
}

// Each store must fail the check that is meant for its fault, and no earlier one.
func TestKitCatchesFaultyStores(t *testing.T) {
	faults := map[string][]fault{
		"an id that was never saved has no state and no version": {"reports an unknown id as an error", "returns an empty state for an unknown id"},
		"states come back as they were saved":                    {"loses a field", "merges a state with the stored one", "returns no version"},
		"a state with only zero values is no deletion":           {"takes an empty state for a deletion"},
		"a save must name the stored version": {
			"inserts without a condition", "updates without a condition", "deletes without a condition", "has its own error for a conflict",
		},
		"a version for an id that was never saved is a conflict": {"inserts whatever the version"},
		"a deletion removes the state and has a version": {
			"removes a deleted row", "returns an empty state after a deletion", "returns no version after a deletion",
		},
		"a version is not used again when an earlier state returns":  {"uses the content as the version"},
		"a version is not used again after a deletion":               {"counts from 1 again after a deletion"},
		"ids that look alike are different ids":                      {"ignores case", "uses the id as a path", "shortens long ids"},
		"an id that is not text is refused or kept apart":            {"replaces invalid UTF-8", "ends an id at a zero byte", "refuses a binary id only in Save"},
		"a failed call is not reported as a result":                  {"takes any error for a missing state", "takes any error for a conflict", "ignores the error of a save"},
		"one of several concurrent saves wins":                       {"compares and then inserts", "compares and then updates"},
		"a load during saves returns a state with its own version":   {"reads the state and then the version"},
		"the store accepts as many concurrent calls as a host makes": {"opens a connection for each call"},
	}
	correct := check(t, func() sharding.StateStore[cart] { return newMemory("") })
	require.Empty(t, correct.failure)
	require.ElementsMatch(t, correct.rules, slices.Collect(maps.Keys(faults)), "each check needs a store that fails it")

	for _, rule := range correct.rules {
		for _, f := range faults[rule] {
			t.Run(string(f), func(t *testing.T) {
				r := check(t, func() sharding.StateStore[cart] { return newMemory(f) })
				require.NotEmpty(t, r.failure, "the kit has passed a faulty store")
				require.Equal(t, rule, r.rules[len(r.rules)-1], r.failure)
			})
		}
	}
}

// strict refuses everything that the contract allows a store to refuse.
type strict struct {
	*memory
	saving sync.Map // the set of ids for which a save is in progress
	owners sync.Map // maps each owner to the id that has it, like a unique column
}

func (s *strict) Load(ctx context.Context, id string) (*cart, string, error) {
	if !utf8.ValidString(id) || strings.Contains(id, "\x00") {
		return nil, "", errors.New("invalid byte sequence")
	}
	return s.memory.Load(ctx, id)
}

func (s *strict) Save(ctx context.Context, id string, state *cart, version string) (string, error) {
	if _, overlaps := s.saving.LoadOrStore(id, true); overlaps {
		return "", errors.New("another save is in progress")
	}
	defer s.saving.Delete(id)
	if state != nil {
		if holder, _ := s.owners.LoadOrStore(state.Owner, id); holder != id || state.Owner == "" {
			return "", errors.New("a constraint is violated")
		}
	}
	return s.memory.Save(ctx, id, state, version)
}

func TestKitPassesAStoreThatRefusesWhatItMay(t *testing.T) {
	require.Empty(t, check(t, func() sharding.StateStore[cart] { return &strict{memory: newMemory("")} }).failure)
}

// recorder records which rules the kit has checked, up to the first failure.
type recorder struct {
	testing.TB
	rules   []string
	failure string
}

func (r *recorder) Logf(format string, args ...any) {
	if rule, ok := strings.CutPrefix(fmt.Sprintf(format, args...), "checking: "); ok {
		r.rules = append(r.rules, rule)
	}
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// check runs the kit in virtual time.
func check(t *testing.T, open func() sharding.StateStore[cart]) *recorder {
	r := &recorder{}
	synctest.Test(t, func(t *testing.T) {
		r.TB = t
		var kit sync.WaitGroup
		kit.Go(func() {
			shardingtest.StateStore(r, func(testing.TB) sharding.StateStore[cart] { return open() }, cartNumber)
		})
		kit.Wait()
	})
	return r
}
