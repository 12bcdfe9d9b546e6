package management_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

func (n *node) limits() []adminapi.SagaLimit {
	return get[adminapi.SagaTypes](n, "/api/v1/sagas").Limits
}

func TestALimitIsCountedOnceAlthoughAllNodesDeclareIt(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		desk, backend := outboxtest.NewDesk(), troupe.Backend{Store: persistence.NewMemory(), Reminders: &reminder.Memory{}}
		for _, n := range nodes {
			_, err := troupe.Attach(n.cl, backend, troupe.Settings{}, desk.Setup)
			require.NoError(t, err)
		}
		scrape := func() (all string) {
			for _, n := range nodes {
				all += n.answer("GET", "/metrics", nil).Body.String()
			}
			return all
		}
		samplesOf := func(name string) (values []string) {
			for _, found := range regexp.MustCompile(`(?m)^troupe_saga_limit_`+name+`\{limit="model"\} (.*)$`).FindAllStringSubmatch(scrape(), -1) {
				values = append(values, found[1])
			}
			return values
		}
		require.NoError(t, desk.Begin(t.Context(), "acme-1", "acme-2", "acme-3", "acme-4", "zeta-1"))
		time.Sleep(30 * time.Second)
		require.Equal(t, []string{"2"}, samplesOf("recent_starts"))
		time.Sleep(40 * time.Second)

		for name, want := range map[string]string{
			"permits_in_use": "2", "waiting": "3", "permits_max": "2", "permits_per_key_max": "1", "starts_max": "600", "period_seconds": "60",
			"recent_starts": "0",
		} {
			require.Equal(t, []string{want}, samplesOf(name), name)
		}
		require.Regexp(t, `^\[(6\d|70)(\.\d+)?\]$`, samplesOf("longest_wait_seconds"))
		for _, n := range nodes {
			limits := n.limits()
			require.Len(t, limits, 1)
			require.InDelta(t, 65, limits[0].LongestWaitSeconds, 5)
			limits[0].LongestWaitSeconds = 0
			require.Equal(t, adminapi.SagaLimit{Name: "model", Total: 2, PerKey: 1, Starts: 600, PeriodSeconds: 60, InUse: 2, Waiting: 3}, limits[0])
		}

		desk.Answer()
		time.Sleep(time.Minute)
		for _, name := range []string{"permits_in_use", "waiting", "longest_wait_seconds"} {
			require.Equal(t, []string{"0"}, samplesOf(name), name)
		}
	})
}

// The answer of the second node has no limits.
func TestLimitsAreShownThroughANodeWithoutThemEvenIfOneDoesNotAnswer(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		desk, n := outboxtest.NewDesk(), nodes[1]
		defer desk.Answer()
		_, err := outboxtest.Open(nodes[0].cl, desk.Setup, func(n *troupe.Node) error {
			_, err := troupe.Limit(n, "mail", saga.LimitConfig{Total: 1, Role: "absent"})
			return err
		})
		require.NoError(t, err)
		require.NoError(t, desk.Begin(t.Context(), "acme-1"))
		time.Sleep(10 * time.Second)
		require.NoError(t, desk.Begin(t.Context(), "acme-2"))
		time.Sleep(10 * time.Second)
		require.NotContains(t, n.answer("GET", "/api/v1/sagas?node=b:1", nil).Body.String(), "limits")

		all := get[adminapi.SagaTypes](n, "/api/v1/sagas")
		require.Empty(t, all.Unasked)
		require.Len(t, all.Types, 1)
		require.Len(t, all.Limits, 2)
		require.Contains(t, all.Limits[0].Trouble, `status of the limit "mail"`)
		model := all.Limits[1]
		require.Equal(t, []any{"model", 1, 1, ""}, []any{model.Name, model.InUse, model.Waiting, model.Trouble})

		require.Empty(t, get[adminapi.SagaDetails](n, "/api/v1/sagas/triage/acme-1").Limit, "a holder doesn't wait")
		require.Equal(t, "model", get[adminapi.SagaDetails](n, "/api/v1/sagas/triage/acme-2").Limit)
		require.Equal(t, "model", get[adminapi.Sagas](n, "/api/v1/sagas/triage?status=waiting").Sagas[0].Limit)
	})
}
