package discovery_test

import (
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/e2e/internal/load"
)

const accounts = 12

// deposits adds 1 at a time to the accounts of a lab's service, and checks their balances.
type deposits struct {
	lab *lab

	mu           sync.Mutex
	acknowledged [accounts]int
	failures     [accounts][]error // a deposit that has failed may have taken effect
}

// during makes deposits through all serving hosts while event runs. Afterwards it checks the balances
// through each of them.
func (l *lab) during(event func(*deposits)) *deposits {
	d := &deposits{lab: l}
	load.Clients{Count: accounts, Interval: 400 * time.Millisecond, Staggered: true, Request: d.send}.During(l.t, func() {
		d.awaitAll()
		event(d)
		d.awaitAll()
	})
	for _, h := range l.serving {
		d.check(h)
	}
	return d
}

// send makes the n-th deposit to an account, and records the result.
func (d *deposits) send(account, n int) error {
	h := d.lab.pick(account + n)
	if h == nil {
		return nil
	}
	defer h.requests.Done()
	err := h.call(http.MethodPost, fmt.Sprint("8080/accounts/", account), `{"by":1}`, nil)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		d.failures[account] = append(d.failures[account], err)
	} else {
		d.acknowledged[account]++
	}
	return nil
}

// pick returns the serving host whose turn it is, with one more request in progress, or nil if no
// host is serving.
func (l *lab) pick(turn int) *host {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.serving) == 0 {
		return nil
	}
	h := l.serving[turn%len(l.serving)]
	h.requests.Add(1)
	return h
}

func (d *deposits) counts() [accounts]int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.acknowledged
}

// awaitAll waits until every account has stored a deposit that was sent after the call.
func (d *deposits) awaitAll() {
	d.lab.t.Helper()
	before := d.counts()
	drill.Until(d.lab.t, patience, "every account stores deposits", func() error {
		for account, count := range d.counts() {
			// The first acknowledgement may belong to a request that was already in progress.
			if count < before[account]+2 {
				return fmt.Errorf("account %d doesn't", account)
			}
		}
		return nil
	})
}

// check requires that each balance, read through h, includes every acknowledged deposit.
func (d *deposits) check(h *host) {
	t := d.lab.t
	for account, acknowledged := range d.acknowledged {
		var state struct{ Balance int }
		drill.Until(t, patience, "the account answers", func() error {
			return h.call(http.MethodGet, fmt.Sprint("8080/accounts/", account), "", &state)
		})
		require.GreaterOrEqual(t, state.Balance, acknowledged, "account %d has lost a deposit", account)
		require.LessOrEqual(t, state.Balance, acknowledged+len(d.failures[account]), "account %d has stored a deposit twice", account)
	}
}

func (d *deposits) requireNoFailure() {
	d.lab.t.Helper()
	for _, failures := range d.failures {
		require.NoError(d.lab.t, errors.Join(failures...))
	}
}
