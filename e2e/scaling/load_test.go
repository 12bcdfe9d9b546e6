package scaling_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

const entities = 1000

// request is a write and its outcome.
type request struct {
	number, entity int
	sent, ended    time.Time
	err            error
}

// load sends writes at random times, whether or not earlier writes were answered.
type load struct {
	front     *node
	perSecond atomic.Int64
	open      sync.WaitGroup

	mu       sync.Mutex
	requests []request
}

// run sends writes until the rate is 0.
func (l *load) run() {
	due := time.Now()
	for number := 1; ; number++ {
		rate := l.perSecond.Load()
		if rate == 0 {
			return
		}
		due = due.Add(time.Duration(rand.ExpFloat64() * float64(time.Second) / float64(rate)))
		time.Sleep(time.Until(due))
		l.open.Go(func() { l.send(request{number: number, entity: rand.IntN(entities), sent: time.Now()}) })
	}
}

func (l *load) send(r request) {
	_, r.err = actor.Ask(context.Background(), l.front.lists.Ref(strconv.Itoa(r.entity)), write{Number: r.number})
	r.ended = time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests = append(l.requests, r)
}

// between returns the writes that were sent in a period and have ended, and how many of them were answered.
func (l *load) between(from, to time.Time) (sent []request, answered int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.requests {
		if r.sent.Before(from) || !r.sent.Before(to) {
			continue
		}
		sent = append(sent, r)
		if r.err == nil {
			answered++
		}
	}
	return sent, answered
}

// audit checks that each acknowledged write is stored once, and no other write twice. The load has ended.
func (l *load) audit(t *testing.T) {
	stored := make([][]int, entities)
	for entity := range stored {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		numbers, err := actor.Ask(ctx, l.front.lists.Ref(strconv.Itoa(entity)), write{})
		cancel()
		require.NoError(t, err)
		slices.Sort(numbers)
		stored[entity] = slices.Compact(slices.Clone(numbers))
		require.Len(t, stored[entity], len(numbers), "entity %d has a write twice", entity)
	}
	for _, r := range l.requests {
		if r.err == nil {
			require.Contains(t, stored[r.entity], r.number, "entity %d has lost an acknowledged write", r.entity)
		}
	}
}
