package bank_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/e2e/internal/load"
	"github.com/troupe-go/troupe/sharding"
)

const (
	answerWithin = 5 * time.Second // an order is repeated after this time
	patience     = 2 * time.Minute // the test fails after this time
	maxAmount    = 100
	maxBacklog   = 200 // unconfirmed payments of a popular account
)

// tellers move money between accounts, and track the expected balance of each.
type tellers struct {
	accounts  *sharding.Sharding[Command]
	ids       []string
	pause     time.Duration // between two orders of a teller
	popular   []string      // accounts that pay up to half of all orders; may be empty
	transfers atomic.Int64

	mu       sync.Mutex
	wants    map[string]int // expected balance of each account
	receipts map[string][]receipt
}

// receipt is the answer to an order, with the time from the first question to the answer.
type receipt struct {
	Receipt
	asked, answered time.Time
}

func newTellers(accounts *sharding.Sharding[Command], number int, pause time.Duration) *tellers {
	t := &tellers{accounts: accounts, pause: pause, wants: map[string]int{}, receipts: map[string][]receipt{}}
	for i := range number {
		t.ids = append(t.ids, fmt.Sprintf("account-%d", i+1))
	}
	return t
}

// workDuring runs a number of tellers while it calls faults, and then audits the accounts.
func (t *tellers) workDuring(test *testing.T, number int, faults func()) {
	load.Clients{Count: number, Request: t.order}.During(test, faults)
	t.audit(test)
	test.Logf("%d transfers: each account has what it should", t.transfers.Load())
}

// order repeats a teller's n-th order until it is answered.
func (t *tellers) order(teller, n int) error {
	name, number := fmt.Sprintf("teller-%d", teller+1), uint64(n+1)
	from, to := t.payer(), t.ids[rand.IntN(len(t.ids))]
	order := Order{Teller: name, Number: number, To: to, Amount: 1 + rand.IntN(maxAmount)}
	asked := time.Now()
	got, err := insist(t.accounts.Ref(from), order)
	if err != nil || got.Order != number {
		return fmt.Errorf("%s has no answer to order %d: %w", name, number, errors.Join(err, fmt.Errorf("got %+v", got)))
	}
	t.transfers.Add(1)
	t.mu.Lock()
	t.wants[from] -= order.Amount
	t.wants[to] += order.Amount
	t.receipts[from] = append(t.receipts[from], receipt{got, asked, time.Now()})
	t.mu.Unlock()
	time.Sleep(t.pause)
	return nil
}

// payer chooses the account for an order. An account sends one payment at a time, so a popular one
// must rest whenever it has a backlog. Otherwise the audit would wait longer the longer the test has run.
func (t *tellers) payer() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.popular) > 0 && rand.IntN(2) == 0 {
		id := t.popular[rand.IntN(len(t.popular))]
		if all := t.receipts[id]; len(all) == 0 || all[len(all)-1].Open < maxBacklog {
			return id
		}
	}
	return t.ids[rand.IntN(len(t.ids))]
}

// awaitSharing waits until commands have shared an append in each process that hosts a popular account.
func (t *tellers) awaitSharing(test *testing.T) {
	for _, id := range t.popular {
		drill.Until(test, patience, "commands share an append on the host of "+id, func() error {
			shared, err := insist(t.accounts.Ref(id), CountShared{})
			return errors.Join(err, drill.Unless(shared > 0, "none has so far"))
		})
	}
}

// insist repeats a question until it is answered.
func insist[R any](account actor.Ref[Command], question actor.Request[R]) (R, error) {
	for until := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), answerWithin)
		answer, err := actor.Ask(ctx, account, question)
		cancel()
		if err == nil || time.Now().After(until) {
			return answer, err
		}
	}
}

// history checks that each order of an account has become exactly one payment, without gaps in the
// numbers. An order that was placed after another one was answered must have become a later payment.
func history(all []receipt) error {
	slices.SortFunc(all, func(a, b receipt) int { return cmp.Compare(a.Payment, b.Payment) })
	var latest receipt // the receipt with the latest request time so far
	for i, r := range all {
		if r.Payment != uint64(i)+1 {
			return fmt.Errorf("payment %d of %d is %+v", i+1, len(all), r.Receipt)
		}
		if r.answered.Before(latest.asked) {
			return fmt.Errorf("payment %d was answered before somebody ordered payment %d", r.Payment, latest.Payment)
		}
		if r.asked.After(latest.asked) {
			latest = r
		}
	}
	return nil
}

// audit checks the history of each account, and waits until each has its expected balance.
func (t *tellers) audit(test *testing.T) {
	sum, until := 0, time.Now().Add(patience)
	for _, id := range t.ids {
		require.NoError(test, history(t.receipts[id]), "history of %s", id)
		for ; ; time.Sleep(100 * time.Millisecond) {
			s, err := insist(t.accounts.Ref(id), Read{})
			require.NoError(test, err, "%s doesn't answer", id)
			if s.Open == 0 && s.Balance == t.wants[id] {
				sum += s.Balance
				break
			}
			require.False(test, time.Now().After(until), "%s has %d and should have %d, with %d payments still open", id, s.Balance, t.wants[id], s.Open)
		}
	}
	require.Zero(test, sum)
}
