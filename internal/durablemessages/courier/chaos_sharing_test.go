package courier_test

import (
	"context"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/testing/appends"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// This part of [TestTransfersKeepTheSumOfMoney] makes commands share appends, and proves that they do.

// randomBurst makes several transfers between two random accounts.
func (b *bank) randomBurst(c *simtest.Client) {
	r := c.Rand()
	b.burst(c, payers[r.IntN(len(payers))], payees[r.IntN(len(payees))])
}

// burst asks for several transfers at the same moment. The payer can store them in one append, and the
// payee then receives their credits in one batch.
func (b *bank) burst(c *simtest.Client, from, to outbox.Address) {
	r := c.Rand()
	_, _ = simtest.Call(c, "", func(_ context.Context, node *simtest.Node, _ string) (bool, error) {
		n := b.service.Node(node)
		if n == nil {
			return false, simtest.ErrRefused
		}
		for range 3 + r.IntN(5) {
			t := transfer{To: to, Cents: 1 + r.IntN(100)}
			node.Go(func() { _ = b.pay(context.Background(), n, from, t) }) // the payer records what it has paid
		}
		return true, nil
	})
}

// sharingCase names the appends of an account type that contain outgoing messages, or those that don't.
func sharingCase(accountType string, sends bool) string {
	if sends {
		return "a sender of type " + accountType + " shares an append"
	}
	return "a receiver of type " + accountType + " shares an append"
}

func (b *bank) countShared(a simtest.Appended) {
	account, commands := outbox.AddressOf(a.ID), appends.Commands(a.Events)
	if !slices.Contains(payees, account) || commands <= 1 {
		return
	}
	require.LessOrEqual(b.w.T(), commands, b.commandsPerAppend, "commands in one append of %s", a.ID)
	sends := slices.ContainsFunc(a.Events, func(e persistence.Event) bool { return slices.Contains(e.Tags, outbox.Tag) })
	b.shared[sharingCase(account.Type, sends)] += commands - 1
}

// requireSharing sends further bursts until the senders and the receivers of both types have shared an
// append, unless the setting is off. Few seeds need any.
func (b *bank) requireSharing() {
	for pair := range slices.Chunk(payers, 2) { // each pair has one type
		for _, sends := range []bool{true, false} {
			what := sharingCase(pair[0].Type, sends)
			b.w.Sometimes(what, b.shared[what])
			for tries := 0; b.commandsPerAppend > 0 && b.shared[what] == 0; tries++ {
				require.Less(b.w.T(), tries, 40, "it never happens that %s", what)
				b.burst(b.w.Client(), pair[0], pair[1])
				b.w.Run(3 * time.Second)
			}
		}
	}
}
