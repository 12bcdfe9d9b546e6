package main

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/persistence/repair"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// desk is a service of one node. The sagas acme-1 and zeta-1 hold the permits of its limit, and
// acme-2 waits.
type desk struct {
	*outboxtest.Desk
	t           *testing.T
	node        *troupetest.Node
	managements handlers
	// keepsCourier declares an outbox to the sagas, so that they have a courier without the limit.
	keepsCourier bool
}

func atDesk(t *testing.T, f func(t *testing.T, d *desk)) {
	synctest.Test(t, func(t *testing.T) {
		d := &desk{Desk: outboxtest.NewDesk(), t: t}
		d.node = troupetest.Start(t, d.setup)
		require.NoError(t, d.Begin(t.Context(), "acme-1", "zeta-1"))
		time.Sleep(5 * time.Second)
		require.NoError(t, d.Begin(t.Context(), "acme-2"))
		time.Sleep(5 * time.Second)
		f(t, d)
	})
}

func (d *desk) setup(n *troupe.Node) error {
	if d.keepsCourier {
		require.NoError(d.t, new(outboxtest.Bank).Setup(n))
		_, err := troupe.SagaOutbox[string](n, "order", "triage")
		require.NoError(d.t, err)
	}
	handler, err := management.Handler(n.Cluster(), management.Config{Token: token, Writes: true, Journal: n.Backend().Store})
	require.NoError(d.t, err)
	d.managements = handlers{"10.0.0.1:8558": handler}
	return d.Setup(n)
}

// prints checks the output of a command against a regular expression, and lets its effects happen.
func (d *desk) prints(line, pattern string) {
	d.t.Helper()
	require.Regexp(d.t, pattern, enter(d.managements, "troupe "+line))
	time.Sleep(5 * time.Second)
}

// resumed matches the whole reply to "projection resume" for the courier of the sagas: one row,
// without a note such as "paused", and without an error.
const resumed = `^PROJECTION +NODE +OFFSET +BEHIND +HANDLED +SKIPPED *\noutbox-saga-triage +test:2551 +\d+\.\d+ +\S+ +\d+ +0 *\n$`

func TestTheToolsShowALimitAsAnEntity(t *testing.T) {
	atDesk(t, func(_ *testing.T, d *desk) {
		d.prints("entity show limit-model permits", `"Kind":"requested".*"ID":"acme-2".*"Key":"acme"`)
		d.prints("persistence verify", "^nothing is wrong\n$")
		d.prints("outbox list", `\nlimit-model +\S+ +0 +0s +0 +2 .*\nsaga-triage +\S+ +0 +0s +0 +5 `)
		d.prints("saga show triage acme-2", `\nlimit +model\n`)
	})
}

func TestSagasContinueAndLeftMessagesAreRejectedAfterALimitIsRemoved(t *testing.T) {
	atDesk(t, func(t *testing.T, d *desk) {
		d.prints("projection pause outbox-saga-triage", `\noutbox-saga-triage .* paused\n$`)
		require.NoError(t, d.Begin(t.Context(), "acme-3")) // its request stays undelivered
		d.WithoutLimit = true
		d.node.Restart()
		d.Answer()
		time.Sleep(time.Minute)
		d.prints("saga list triage", `^ID .*\n(\S+ +completed .*\n){4}$`)
		d.prints("doctor", `outbox-stranded.*\n.*\n.*troupe\.Limit`)
		d.prints("outbox reject limit-model/permits -all -yes", "no node has an outbox")

		d.keepsCourier = true
		d.node.Restart()
		time.Sleep(20 * time.Second)
		d.prints("projection resume outbox-saga-triage", resumed)
		d.prints("outbox reject limit-model/permits -all -yes", "^rejected")
		d.prints("outbox refused", `limit-model/permits .* saga-triage/acme-3 +troupe.limit.Request.v1`)
	})
}

func TestASagaWhoseRequestIsRejectedWaitsUntilItIsCancelled(t *testing.T) {
	atDesk(t, func(t *testing.T, d *desk) {
		d.prints("projection pause outbox-saga-triage", `\noutbox-saga-triage .* paused\n$`)
		require.NoError(t, d.Begin(t.Context(), "acme-3"))
		time.Sleep(5 * time.Second) // the saga leaves memory, so the next release doesn't wake it
		d.WithoutLimit, d.keepsCourier = true, true
		d.node.Restart()
		time.Sleep(20 * time.Second) // the courier starts after the node is up
		d.prints("projection resume outbox-saga-triage", resumed)
		d.prints("outbox reject limit-model/permits -all -yes", "^rejected")

		d.WithoutLimit = false
		d.node.Restart()
		d.Answer()
		time.Sleep(3 * time.Minute)
		d.prints("saga list triage waiting", `^ID .*\nacme-3 .* waits for the limit model\n$`)
		d.prints("saga types", `\nmodel +0 +0 `)
		d.prints("saga cancel triage acme-3 -yes", "compensated")
	})
}

func TestALimitContinuesInACopyOfItsJournal(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		desk, original, copied, reminders := outboxtest.NewDesk(), persistence.NewMemory(), persistence.NewMemory(), &reminder.Memory{}
		start := func(host string, uid uint64, store persistence.Store) *troupe.Node {
			n, err := troupe.Attach(s.join(host, uid, outboxtest.Role), troupe.Backend{Store: store, Reminders: reminders}, troupe.Settings{}, desk.Setup)
			require.NoError(t, err)
			time.Sleep(15 * time.Second)
			return n
		}
		first := start("10.0.0.4", 4004, original)
		require.NoError(t, desk.Begin(t.Context(), "acme-1", "acme-2", "acme-3", "zeta-1"))
		time.Sleep(5 * time.Second)
		require.Regexp(t, `\nmodel +2 +2 `, enter(s.managements, "troupe saga types"))
		require.NoError(t, first.System().Stop(t.Context()))

		_, err := repair.Copy(t.Context(), original, copied, "", true)
		require.NoError(t, err)
		desk.Answer()
		start("10.0.0.5", 5005, copied)
		require.Regexp(t, `^ID .*\n(\S+ +completed .*\n){4}$`, enter(s.managements, "troupe saga list triage"))
		require.Regexp(t, `\nmodel +0 +0 `, enter(s.managements, "troupe saga types"))
	})
}

func TestTheStateOfALimitListsItsHolders(t *testing.T) {
	atDesk(t, func(_ *testing.T, d *desk) {
		d.prints("entity show limit-model permits", `(?s)"Holders".*"saga-triage/acme-1".*"OldestWaiting".*"saga-triage/acme-2"`)
	})
}
