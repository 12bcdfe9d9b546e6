package doctor

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// outage returns the facts of a node whose database is down.
func outage() *facts {
	f := healthy(three...)
	f.checks.Cluster = fmt.Errorf("%w: node %v: store: %w", cluster.ErrNotReady, f.self, persistence.ErrUnavailable)
	f.work.reminderStores, f.work.dataStores = []string{"invoice (refused)"}, []string{"stock (refused)"}
	f.work.leaseStores, f.work.leasesInDatabase = []string{"downing (store is unavailable)"}, true
	f.work.projections = []projection.Instance{{Name: "sales", Status: projection.Status{Trouble: "refused"}}}
	return f
}

func rulesOf(findings []Finding) (rules []string) {
	for _, f := range findings {
		rules = append(rules, f.Rule)
	}
	return rules
}

func TestAnOutageIsOneFindingThatListsItsConsequences(t *testing.T) {
	found := new(monitor).judge(outage(), nil)
	require.Equal(t, []string{"journal-down"}, rulesOf(found))
	require.Regexp(t, `^the journal is down: store: store is unavailable. As a result: .*downing.*stock.*invoice.*not ready.*sales`, found[0].Problem)
	require.NotContains(t, found[0].String(), "skip")
}

func TestAnOutageHidesNoOtherCause(t *testing.T) {
	for rule, change := range map[string]func(*facts){
		"not-ready":        func(f *facts) { f.checks.Ready = []health.Failure{{Name: "cache", Reason: "cold"}} },
		"lease-store-down": func(f *facts) { f.work.leasesInDatabase = false },
		"crash-loop":       violations["crash-loop"],
		"projection-stuck": withProjection(projection.Status{Trouble: "unknown currency", Failing: persistence.Position{ID: "cart/1", Seq: 1}}),
	} {
		f := outage()
		change(f)
		require.Equal(t, []string{"journal-down", rule}, rulesOf(new(monitor).judge(f, nil)))
	}

	m, before := new(monitor), healthy(three...)
	before.now, before.work.dataStores = now.Add(-time.Minute), outage().work.dataStores
	m.judge(before, nil)
	require.Equal(t, []string{"journal-down", "data-store-down"}, rulesOf(m.judge(outage(), nil)), "an older finding")
	require.Len(t, new(monitor).judge(outage(), []string{"journal-down"}), 5, "the consequences of an accepted rule")
}

func TestConsequencesGetTimeToRecover(t *testing.T) {
	m, after := new(monitor), healthy(three...)
	m.judge(outage(), nil)
	after.work.reminderStores = outage().work.reminderStores
	after.now = now.Add(maxRecovery - time.Second)
	require.Empty(t, m.judge(after, nil))
	after.now = now.Add(maxRecovery)
	require.Equal(t, []string{"reminder-store-down"}, rulesOf(m.judge(after, nil)))
}

func TestSkippingIsAdvisedOnlyIfTheEventIsAtFault(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		advice := func(change func(*facts, *projection.Status)) string {
			f, s := healthy(three...), projection.Status{Trouble: "refused", Stopped: stopped, Failing: persistence.Position{ID: "cart/1", Seq: 1}}
			change(f, &s)
			withProjection(s)(f)
			return fmt.Sprint(examine(f))
		}
		require.Contains(t, advice(func(*facts, *projection.Status) {}), "troupe projection skip")
		require.NotContains(t, advice(func(_ *facts, s *projection.Status) { s.Temporary = true }), "skip")
		require.NotContains(t, advice(func(_ *facts, s *projection.Status) { s.Failing.ID = "" }), "skip")
		require.NotContains(t, advice(func(f *facts, _ *projection.Status) { f.checks = outage().checks }), "skip")
		require.NotContains(t, advice(func(f *facts, _ *projection.Status) { f.members[1].AppVersion = "2" }), "skip")
	}
}
