package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/outboxtest"
)

// openBank adds a node, which is the only one that has outboxes.
func (s *shop) openBank() *outboxtest.Bank {
	bank, err := outboxtest.Open(s.join("10.0.0.4", 4004, outboxtest.Role))
	require.NoError(s.t, err)
	time.Sleep(10 * time.Second) // in virtual time, let the node join and the couriers start
	return bank
}

func TestThePageAboutOutboxesShowsWhatIsPrinted(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		bank := s.openBank()
		for _, amount := range []int{outboxtest.Unlucky, 5} {
			require.NoError(t, bank.Pay(t.Context(), "order", "42", amount))
			time.Sleep(30 * time.Second) // in virtual time; gives the courier's own writes the same offsets in each run
		}
		play(t, "../../docs/operate/outbox.md", s.managements, func(string) { time.Sleep(time.Second) })
	})
}

func TestAnOperatorRejectsDurableMessagesThroughANodeWithoutOutboxes(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		troupe := func(line string) string {
			time.Sleep(2 * time.Second) // in virtual time, let the couriers deliver
			return enter(s.managements, "troupe -node http://10.0.0.3:8558 outbox "+line)
		}
		for _, line := range []string{"list", "refused", "show account/1", "retry account/1", "reject account/1 -yes"} {
			require.Contains(t, troupe(line), "there is no outbox: the program doesn't call troupe.Outbox", line)
		}
		bank, unlucky := s.openBank(), outboxtest.Unlucky
		balance := func() int {
			time.Sleep(2 * time.Second)
			sum, err := bank.Balance(t.Context(), "eu/7")
			require.NoError(t, err)
			return sum
		}
		require.Equal(t, "no durable message has become a dead letter\n", troupe("refused"))
		require.NoError(t, bank.Pay(t.Context(), "order", "eu/7", unlucky, 1, unlucky, 2, unlucky, 4, unlucky, 8))
		require.NoError(t, bank.Pay(t.Context(), "refund", "eu/7", unlucky))
		time.Sleep(time.Minute)
		require.Regexp(t, `eu/7 +order +8 +1m\d+s .*no exchange rate`, troupe("list"))
		require.Equal(t, "account\norder\nrefund\n", troupe("list -o name"))
		for line, want := range map[string]string{
			"reject account/eu/7":                            "would refuse its first waiting message for good",
			"reject account/eu/7 -yes":                       "such as order and refund: choose one",
			"reject account/eu/7 -yes -all -through 1.0":     "exclude each other",
			"reject account/eu/7 -yes -through soon":         "such as 12.3",
			"reject account/eu/7 -yes -through 0.0":          "such as 12.3",
			"reject account/eu/7 -yes -senders oder":         "no outbox has senders of the type [oder]",
			"reject account/eu/8 -yes":                       "no message waits for account/eu/8",
			"show account":                                   "such as account/42",
			"show account eu/8":                              "no message waits for account/eu/8",
			"retry account eu/7 -senders refund":             "no exchange rate",
			"reject account/eu/7 -yes -member 10.0.0.2:2551": "there is no outbox",
		} {
			require.Contains(t, troupe(line), want, line)
		}

		require.Contains(t, troupe("reject account eu/7 -senders refund -yes"), "rejected the waiting messages from refund to account/eu/7")
		troupe("reject account/eu/7 -yes")
		require.Equal(t, 1, balance())
		offsets := strings.Fields(troupe("show account/eu/7 -o name"))
		require.Len(t, offsets, 6)
		troupe("reject account/eu/7 -yes -through " + offsets[2])
		require.Contains(t, troupe("reject account/eu/7 -yes -through "+offsets[2]), "nothing was rejected")
		require.Equal(t, 1+4, balance())
		require.NotContains(t, troupe("reject account/eu/7 -yes -all"), "exit status")
		require.Equal(t, 1+4, balance())
		require.NotContains(t, troupe("list"), "STUCK RECEIVER")
		require.Len(t, strings.Fields(troupe("refused -o name")), 7)

		require.NoError(t, bank.Pay(t.Context(), "order", "eu/7", unlucky))
		time.Sleep(time.Minute)
		bank.Repaired.Store(true)
		require.Contains(t, enter(s.managements, "troupe outbox retry account/eu/7"), "has decided its next message from order")
		require.Equal(t, 1+4+unlucky, balance())
	})
}
