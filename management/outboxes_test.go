package management_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
)

// openBank starts durable messages on all nodes, and returns the node with the courier of the orders.
func openBank(t *testing.T, nodes []*node, journal *persistence.Memory) (*outboxtest.Bank, *node) {
	bank := &outboxtest.Bank{}
	for _, n := range nodes {
		_, err := troupe.Attach(n.cl, troupe.Backend{Store: journal}, troupe.Settings{}, bank.Setup)
		require.NoError(t, err)
	}
	time.Sleep(30 * time.Second) // in virtual time, let the couriers start and spread over the nodes
	all := get[adminapi.Outboxes](nodes[0], "/api/v1/outboxes").Outboxes
	require.Len(t, all, 3, "each type once")
	require.NotEmpty(t, all[1].Node)
	if all[1].Node == nodes[0].cl.Self().Addr {
		return bank, nodes[0]
	}
	return bank, nodes[1]
}

// findingsOfDelivery returns the problems of outboxes and projections.
func (n *node) findingsOfDelivery() (all string) {
	for _, f := range get[adminapi.Findings](n, "/api/v1/doctor").Findings {
		if strings.HasPrefix(f.Rule, "outbox-") || strings.HasPrefix(f.Rule, "projection-") {
			all += f.Rule + ": " + f.Problem + "\n"
		}
	}
	return all
}

func TestAStuckReceiverIsReportedUntilItRecovers(t *testing.T) {
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Journal: journal}, func(t *testing.T, nodes []*node) {
		require.NotContains(t, nodes[0].answer("GET", "/metrics", nil).Body.String(), "troupe_outbox_")
		bank, host := openBank(t, nodes, journal)
		require.NoError(t, bank.Pay(t.Context(), "order", "42", 1, -1, outboxtest.Unlucky, 2))
		time.Sleep(25 * time.Second)
		require.Empty(t, host.findingsOfDelivery())
		time.Sleep(10 * time.Second)
		require.Regexp(t, `^outbox-stuck: .*account/42 \(2 from order, for 35s: .*no exchange rate.*\n$`, host.findingsOfDelivery())
		require.Equal(t, http.StatusOK, host.answer("GET", "/ready", nil).Code)
		figures := host.figures()
		for name, want := range map[string]float64{
			"outbox_backlog_messages order moving": 0, "outbox_backlog_messages order stuck": 2, "outbox_lag_seconds order": 0,
			"outbox_stuck_seconds order": 35, "outbox_stuck_receivers order": 1, "outbox_decided_total order": 2,
		} {
			require.Contains(t, figures, name)
			require.InDelta(t, want, figures[name], 0.5, name)
		}
		require.Positive(t, figures["outbox_retries_total order"])
		const deadLetters = "outbox_dead_letters_total account"
		require.EqualValues(t, 1, nodes[0].figures()[deadLetters]+nodes[1].figures()[deadLetters])
		require.Equal(t, http.StatusForbidden, host.answer("PUT", "/api/v1/outboxes/receivers/account/42?operation=Reject&through=all", nil).Code)

		require.Empty(t, get[adminapi.JournalProblems](host, "/api/v1/persistence-problems").Problems)
		require.Contains(t, host.answer("GET", "/api/v1/persistence/order%2F1", nil).Body.String(),
			`{"DurableMessage":"sent","To":"account/42","Command":"bank.Book.v1","Content":{"Amount":13}}`)

		bank.Repaired.Store(true)
		time.Sleep(time.Minute)
		require.Empty(t, host.findingsOfDelivery())
	})
}

func TestAPausedCourierHasOneFinding(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		bank, host := openBank(t, nodes, persistence.NewMemory())
		require.Equal(t, http.StatusOK, host.answer("PUT", "/api/v1/projections/outbox-order?operation=Pause", nil).Code)
		require.NoError(t, bank.Pay(t.Context(), "order", "42", 1))
		time.Sleep(6 * time.Minute)
		require.Regexp(t, `^outbox-behind: .*order \(paused, .* commands that send are refused\)\n$`, host.findingsOfDelivery())
		require.Equal(t, http.StatusOK, host.answer("PUT", "/api/v1/projections/outbox-order?operation=Resume", nil).Code)
		time.Sleep(5 * time.Second)
		require.Empty(t, host.findingsOfDelivery())
	})
}

func TestACourierThatCannotReadItsProgressHasOneFinding(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		journal := persistence.NewMemory()
		unknown := []persistence.Event{{Seq: 1, Name: journals.HandledName, Payload: []byte("?")}}
		require.NoError(t, journal.Append(t.Context(), outbox.ProgressID("order"), actor.Epoch{}, unknown))
		_, host := openBank(t, nodes, journal)
		require.Regexp(t, `^outbox-failing: .*order \(.*only a newer release knows.*\n$`, host.findingsOfDelivery())
		require.Contains(t, get[adminapi.Outboxes](host, "/api/v1/outboxes").Outboxes[1].Trouble, "only a newer release knows")
	})
}

func TestPendingMessagesAreReportedWhileNoNodeHasTheirOutbox(t *testing.T) {
	journal := persistence.NewMemory()
	message := outbox.Message{To: outbox.Address{Type: "account", ID: "42"}}
	require.NoError(t, journal.Append(t.Context(), outbox.StartID("order"), actor.Epoch{}, []persistence.Event{{Seq: 1, Name: journals.HandledName}}))
	require.NoError(t, journal.Append(t.Context(), "order/1", actor.Epoch{},
		[]persistence.Event{{Seq: 1, Name: journals.HandledName, Tags: []string{outbox.Tag}, Payload: message.Append(nil)}}))
	inClusterWith(t, management.Config{Token: token}, func(t *testing.T, nodes []*node) {
		_, err := troupe.Attach(nodes[0].cl, troupe.Backend{Store: journal}, troupe.Settings{}, func(*troupe.Node) error { return nil })
		require.NoError(t, err)
		time.Sleep(30 * time.Second) // virtual time
		require.Regexp(t, "^outbox-stranded: .*event 1 of order/1", nodes[0].findingsOfDelivery())
		listed := get[adminapi.Outboxes](nodes[1], "/api/v1/outboxes").Outboxes
		require.Len(t, listed, 1)
		require.Contains(t, listed[0].Trouble, "no node has an outbox")

		_, err = troupe.Attach(nodes[1].cl, troupe.Backend{Store: journal}, troupe.Settings{}, (&outboxtest.Bank{}).Setup)
		require.NoError(t, err)
		time.Sleep(30 * time.Second)
		require.Empty(t, nodes[0].findingsOfDelivery())
	})
}
