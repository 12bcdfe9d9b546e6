package scaling_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/e2e/internal/account"
	"github.com/troupe-go/troupe/e2e/internal/load"
)

const entities = 1000

// write sends writes to random accounts until s.perSecond is 0, and waits for their results.
func (s *service) write() {
	random, count := rand.New(rand.NewPCG(rand.Uint64(), 0)), 0
	load.Poisson(random, func(time.Duration) float64 { return float64(s.perSecond.Load()) }, func(time.Duration) func() {
		count++
		r := load.Result{Account: strconv.Itoa(random.IntN(entities)), Key: strconv.Itoa(count)}
		return func() {
			r.Began = time.Now()
			if _, err := actor.Ask(context.Background(), s.front.Accounts.Ref(r.Account), account.Write{Key: r.Key}); err == nil {
				r.Outcome = load.Acknowledged
			}
			s.writes.Add(r)
		}
	})
}

// between returns the writes that were sent in a period and have ended, and how many of them were answered.
func (s *service) between(from, to time.Time) (sent []load.Result, answered int) {
	for _, r := range s.writes.Since(from) {
		if r.Began.Before(from) || !r.Began.Before(to) {
			continue
		}
		sent = append(sent, r)
		if r.OK() {
			answered++
		}
	}
	return sent, answered
}

// audit checks that each acknowledged write is stored once, and no other write twice. The load has ended.
func (s *service) audit() {
	stored := map[string][]string{}
	for i := range entities {
		id := strconv.Itoa(i)
		ctx, cancel := context.WithTimeout(s.t.Context(), patience)
		state, err := actor.Ask(ctx, s.front.Accounts.Ref(id), account.Read{})
		cancel()
		require.NoError(s.t, err)
		stored[id] = slices.Compact(slices.Sorted(slices.Values(state.Keys)))
		require.Len(s.t, stored[id], len(state.Keys), "entity %s has a write twice", id)
	}
	for _, r := range s.writes.All() {
		if r.OK() {
			require.Contains(s.t, stored[r.Account], r.Key, "entity %s has lost an acknowledged write", r.Account)
		}
	}
}
