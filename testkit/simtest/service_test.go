package simtest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/ending"
)

func withSwarm(w *World, change func(s *Swarm)) {
	s := w.Swarm()
	change(&s)
	w.SetSwarm(s)
}

func TestAServiceHasEveryOutcomeOfARealCall(t *testing.T) {
	type doubler = *Service[int, int]
	errOdd := errors.New("odd")
	for name, c := range map[string]struct {
		fault          func(w *World, s doubler)
		request        int
		err            error
		handled, later int
	}{
		"an answer":      {func(*World, doubler) {}, 2, nil, 1, 1},
		"an error":       {func(*World, doubler) {}, 3, errOdd, 1, 1},
		"a lost request": {func(w *World, _ doubler) { withSwarm(w, func(s *Swarm) { s.RequestLost = 1 }) }, 2, ErrNoAnswer, 0, 0},
		"a lost answer":  {func(w *World, _ doubler) { withSwarm(w, func(s *Swarm) { s.AnswerLost = 1 }) }, 2, ErrNoAnswer, 1, 1},
		"a late request": {func(w *World, _ doubler) { withSwarm(w, func(s *Swarm) { s.RequestLate = 1 }) }, 2, context.DeadlineExceeded, 0, 1},
		"a slow service": {func(_ *World, s doubler) { s.Latency, s.Timeout = time.Second, time.Millisecond }, 2, ErrNoAnswer, 0, 1},
		"an outage":      {func(_ *World, s doubler) { s.Outage(time.Second) }, 2, ErrRefused, 0, 0},
		"a past outage":  {func(w *World, s doubler) { s.Outage(time.Second); w.Run(time.Second) }, 2, nil, 1, 1},
		"a healed world": {func(w *World, s doubler) { s.Outage(0); w.Heal() }, 2, nil, 1, 1},
	} {
		require.NoError(t, Measure(1, func(w *World) {
			handled := 0
			s := NewService(w, "doubler", func(n int) (int, error) {
				handled++
				if n%2 == 1 {
					return 0, errOdd
				}
				return 2 * n, nil
			})
			c.fault(w, s)
			w.Node("a").Do(func() {
				got, err := s.Call(context.Background(), c.request)
				require.ErrorIs(w.T(), err, c.err)
				require.Equal(w.T(), err == nil, got == 4)
				require.Equal(w.T(), c.handled, handled)
			})
			w.Run(time.Minute)
			require.Equal(w.T(), c.later, handled)
		}), name)
	}
}

func TestACallEndsWithItsContext(t *testing.T) {
	own := ending.New()
	standard, cancel := context.WithCancel(context.Background())
	defer cancel()
	for ctx, end := range map[context.Context]func(){own: func() { own.End(context.Canceled) }, standard: cancel} {
		require.NoError(t, Measure(1, func(w *World) {
			withSwarm(w, func(s *Swarm) { s.AnswerLost = 1 })
			w.Node("a").Clock().AfterFunc(time.Second, end)
			_, err := NewService(w, "echo", func(n int) (int, error) { return n, nil }).Call(ctx, 1)
			require.ErrorIs(w.T(), err, context.Canceled)
			require.ErrorIs(w.T(), err, ErrNoAnswer)
			require.InDelta(w.T(), time.Second, w.Elapsed(), float64(contextPoll))
		}))
	}
}

func TestAClientRetriesOnAnotherNode(t *testing.T) {
	Run(t, 5, func(w *World) {
		idle := Boot(func(*Node) error { return nil })
		c := w.Client()
		w.Node("a", idle)
		w.Node("b", idle)
		w.Node("without a program")
		var tried []string
		got, err := Call(c, 1, func(ctx context.Context, n *Node, request int) (int, error) {
			tried = append(tried, n.Name())
			if len(tried) == 1 {
				n.Exit("a crash")
				w.Client().Sleep(time.Hour)
			}
			return request + 1, ctx.Err()
		})
		require.NoError(w.T(), err)
		require.Equal(w.T(), 2, got)
		require.ElementsMatch(w.T(), []string{"a", "b"}, tried)
		require.Greater(w.T(), w.Elapsed(), c.Timeout)

		attempts := 0
		refuse := func(context.Context, *Node, int) (int, error) { attempts++; return 0, errors.ErrUnsupported }
		_, err = Call(c, 1, refuse)
		require.ErrorIs(w.T(), err, errors.ErrUnsupported)
		require.Equal(w.T(), c.Attempts, attempts)
		c.Retry = func(err error) bool { return errors.Is(err, ErrNoAnswer) }
		_, _ = Call(c, 1, refuse)
		require.Equal(w.T(), c.Attempts+1, attempts)
	})
}

func TestALoadKeepsItsRateAndItsLimit(t *testing.T) {
	Run(t, 2, func(w *World) {
		count, running, most := 0, 0, 0
		w.Until("the load ends", 2*time.Minute, w.Load(Load{Rate: 20}, func(*Client) { count++ }))
		require.InDelta(w.T(), 1200, count, 150)
		w.Until("the load ends", time.Minute, w.Load(Load{For: 10 * time.Second, Clients: 3}, func(c *Client) {
			running++
			most = max(most, running)
			c.Sleep(time.Second)
			running--
		}))
		require.Equal(w.T(), []int{0, 3}, []int{running, most})
	})
	require.Contains(t, failing(t, func(w *World) { w.Load(Load{Rate: -1}, func(*Client) {}) }), "not negative")
}

// addition adds to a counter, or reads the counter if N is 0.
type addition struct {
	Counter string
	N       int
}

var counterModel = Model[int, addition, int]{
	Step: func(sum int, a addition) (int, int) { return sum + a.N, sum + a.N },
	Key:  func(a addition) string { return a.Counter },
}

// counters is a script whose clients repeat additions, which is only correct with deduplication.
func counters(deduplicate bool) func(w *World) {
	return func(w *World) {
		w.Node("a", Boot(func(*Node) error { return nil }))
		withSwarm(w, func(s *Swarm) { s.AnswerLost, s.RequestLost, s.RequestLate = 0.1, 0.1, 0.1 })
		h, sums, answers := NewHistory(w, counterModel), map[string]int{}, map[int]int{}
		done := w.Load(Load{For: 10 * time.Second}, func(c *Client) {
			c.Attempts = 2
			request := addition{fmt.Sprint("counter-", c.Rand().IntN(5)), c.Rand().IntN(3)}
			_, _ = h.Call(c, request, func(_ context.Context, _ *Node, a addition) (int, error) {
				if _, seen := answers[c.Number()]; !seen || !deduplicate {
					sums[a.Counter] += a.N
					answers[c.Number()] = sums[a.Counter]
				}
				return answers[c.Number()], nil
			})
		})
		w.Until("the load ends", time.Minute, done)
	}
}

func TestAHistoryFindsARequestThatTookEffectTwice(t *testing.T) {
	Run(t, 10, counters(true))
	text := failing(t, counters(false))
	require.Regexp(t, `the history of counter-\d is not linearizable`, text)
	require.Contains(t, text, "the model answers")
}

func TestAHistoryAllowsUnknownOutcomesAndNoStaleReads(t *testing.T) {
	script := func(reads ...int) func(w *World) {
		return func(w *World) {
			h := NewHistory(w, counterModel)
			for range 100 { // without pruning, these would take 2^100 steps
				_, _ = h.Record(addition{"x", 0}, func() (int, error) { return 0, ErrNoAnswer })
			}
			_, _ = h.Record(addition{"x", 5}, func() (int, error) { return 0, ErrNoAnswer })
			for _, sum := range reads {
				_, _ = h.Record(addition{"x", 0}, func() (int, error) { return sum, nil })
			}
			h.Check()
		}
	}
	require.NoError(t, Measure(1, script(0, 0)))
	require.NoError(t, Measure(1, script(0, 5, 5)))
	require.ErrorContains(t, Measure(1, script(5, 0)), "was answered with 0;")
	require.ErrorContains(t, Measure(1, script(5, 10)), "the model answers 5")
}

// Requests that never took effect don't slow the search down, and one that takes effect very late is still allowed.
func TestAHistoryWithManyUnknownOutcomesIsDecided(t *testing.T) {
	for lost, late := range map[int]int{60: 0, 3: 1000} {
		all := &campaign{}
		require.NoError(t, Measure(1, func(w *World) {
			w.campaign = all
			h := NewHistory(w, counterModel)
			_, _ = h.Record(addition{"x", 1000}, func() (int, error) { return 0, ErrNoAnswer })
			for i := range 60 {
				if i < lost {
					_, _ = h.Record(addition{"x", 2000}, func() (int, error) { return 0, ErrNoAnswer })
				}
				_, _ = h.Record(addition{"x", 1}, func() (int, error) { return i + 1, nil })
			}
			_, _ = h.Record(addition{"x", 0}, func() (int, error) { return 60 + late, nil })
		}))
		require.Equal(t, []int{1, 0}, []int{all.searches, all.undecided})
	}
}

func TestTheSearchOfAHistoryIsBounded(t *testing.T) {
	all := &campaign{counts: map[string]int{}}
	require.NoError(t, Measure(1, func(w *World) {
		w.campaign = all
		h := NewHistory(w, counterModel)
		h.maxSteps = 10_000
		for range 60 {
			_, _ = h.Record(addition{"x", 2}, func() (int, error) { return 0, ErrNoAnswer })
		}
		_, _ = h.Record(addition{"x", 0}, func() (int, error) { return 1, nil })
	}))
	v := &trial{TB: t}
	all.finish(v, 1)
	require.Contains(t, v.text.String(), "the histories of 1 of 1 objects are undecided")

	require.ErrorContains(t, Measure(1, func(w *World) {
		h := NewHistory(w, Model[int, int, int]{Step: func(int, int) (int, int) { panic("a bug") }})
		_, _ = h.Record(1, func() (int, error) { return 1, nil })
	}), "Model.Step panics: a bug")
}
