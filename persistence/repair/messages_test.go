package repair_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/repair"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// runBank runs a node on a journal until f has returned and a minute of virtual time has passed. It returns the balance of account 42.
func runBank(t *testing.T, journal *persistence.Memory, f func(bank *outboxtest.Bank, sys *actor.System)) int {
	t.Helper()
	bank := &outboxtest.Bank{Journal: journal}
	sys := troupetest.Start(t, bank.Setup).System()
	time.Sleep(time.Second)
	f(bank, sys)
	time.Sleep(time.Minute)
	balance, err := bank.Balance(t.Context(), "42")
	require.NoError(t, err)
	require.Empty(t, problems(t, journal, repair.Types{Scope: sys.Scope()}))
	require.NoError(t, sys.Stop(context.Background()))
	return balance
}

func paying(t *testing.T, amounts ...int) func(*outboxtest.Bank, *actor.System) {
	return func(bank *outboxtest.Bank, _ *actor.System) {
		require.NoError(t, bank.Pay(t.Context(), "order", "42", amounts...))
	}
}

func requireRefusal(t *testing.T, from, to *persistence.Memory, want string) {
	t.Helper()
	for _, prefix := range []string{"", "ord", "order/1"} {
		for _, apply := range []bool{false, true} {
			copied, err := repair.Copy(t.Context(), from, to, prefix, apply)
			require.ErrorIs(t, err, persistence.ErrConflict)
			require.ErrorContains(t, err, want)
			require.Zero(t, copied)
		}
	}
	_, err := repair.Copy(t.Context(), from, to, "refund/", false)
	require.NoError(t, err, "another type")
}

func TestACopyRepeatsNoDurableMessageAndDeliversNewOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := persistence.NewMemory(), persistence.NewMemory()
		require.Equal(t, 3, runBank(t, from, paying(t, 1, -1, 2)))
		_, err := repair.Copy(t.Context(), from, to, "", true)
		require.NoError(t, err)
		own, err := to.IDs(t.Context(), outbox.OwnIDs, "", 10)
		require.NoError(t, err)
		require.Empty(t, own)

		require.Equal(t, 3, runBank(t, to, paying(t)))
		copied, err := repair.Copy(t.Context(), from, to, "", false)
		require.NoError(t, err, "the destination has all messages")
		require.Zero(t, copied)
		require.Equal(t, 7, runBank(t, to, paying(t, 4)))
	})
}

func TestACopyIsRefusedWhileMessagesAreParked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := persistence.NewMemory(), persistence.NewMemory()
		runBank(t, from, paying(t, outboxtest.Unlucky))
		requireRefusal(t, from, to, `messages to "account/42" are parked`)

		runBank(t, from, func(bank *outboxtest.Bank, _ *actor.System) { bank.Repaired.Store(true) })
		_, err := repair.Copy(t.Context(), from, to, "", true)
		require.NoError(t, err)
		require.Equal(t, outboxtest.Unlucky, runBank(t, to, paying(t)))
	})
}

func TestACopyIsRefusedWhileMessagesAreUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := persistence.NewMemory()
		runBank(t, from, func(bank *outboxtest.Bank, sys *actor.System) {
			for _, p := range projection.Running(sys) {
				_, err := actor.Ask(t.Context(), p.Ref, projection.Pause{})
				require.NoError(t, err)
			}
			paying(t, 1)(bank, sys)
		})
		requireRefusal(t, from, persistence.NewMemory(), `of "order/1" isn't known to be delivered`)

		_, err := repair.Truncate(t.Context(), from, outbox.ProgressID("order"), 0, true)
		require.NoError(t, err)
		requireRefusal(t, from, persistence.NewMemory(), `of "order/1" isn't known to be delivered`)
	})
}

func TestMessagesAreNotCopiedToACourierThatHasStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := persistence.NewMemory(), persistence.NewMemory()
		runBank(t, from, paying(t, 1))
		runBank(t, to, paying(t))
		requireRefusal(t, from, to, "a node has started their outbox in the destination")
	})
}

func TestShowDescribesDurableMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		journal := persistence.NewMemory()
		runBank(t, journal, paying(t, -1))
		var out strings.Builder
		tool := repair.Tool{Out: &out, Open: func(context.Context, string, bool) (repair.Store, func() error, error) {
			return journal, func() error { return nil }, nil
		}}
		require.NoError(t, repair.Run(t.Context(), tool, []string{"show", "journal", "order/1"}))
		require.NoError(t, repair.Run(t.Context(), tool, []string{"show", "journal", "account/42"}))
		require.Contains(t, out.String(), `{"DurableMessage":"sent","To":"account/42","Command":"bank.Book.v1"}`)
		require.Contains(t, out.String(), `{"DurableMessage":"refusal, dead letter","To":"order/1","Command":"bank.Book.v1","Reason":"the amount is`)
	})
}
