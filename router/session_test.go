package router

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit"
)

// after returns routees that answer after d, or never if d is 0.
func after(d time.Duration) func() actor.Actor {
	return func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			switch m := ctx.Message().(type) {
			case due:
				_ = m.to.TellFrom(ctx.Name(), ctx.Self())
			default:
				if d > 0 {
					ctx.After(d, due{ctx.Sender()})
				}
			}
		})
	}
}

// countRequests wraps routees so that they add each request to count.
func countRequests(count *atomic.Int64, newRoutee func() actor.Actor) func() actor.Actor {
	return func() actor.Actor {
		routee := newRoutee()
		return actor.Func(func(ctx *actor.Context) {
			if _, isRequest := ctx.Message().(string); isRequest {
				count.Add(1)
			}
			routee.Receive(ctx)
		})
	}
}

// due tells a routee that it is time to answer.
type due struct{ to actor.PID }

const ms = time.Millisecond

// slow spawns a routee for each duration, named a, b, c, …
func slow(sys *actor.System, durations ...time.Duration) []actor.PID {
	var refs []actor.PID
	for i, d := range durations {
		refs = append(refs, testkit.Must(sys.Spawn(string(rune('a'+i)), after(d))))
	}
	return refs
}

// ask returns the answer and how long it took.
func ask(sys *actor.System, router actor.PID) (string, time.Duration, error) {
	begun := sys.Clock().Now()
	answer, err := actor.AskAs[string](context.Background(), router, any("m"))
	return answer, sys.Clock().Now().Sub(begun), err
}

// The fastest answer wins, even if a routee has stopped. Without routees the ask fails at
// once, and without an answer it times out.
func TestScatterGatherReturnsTheFastestAnswerOrFailsWithoutOne(t *testing.T) {
	for _, test := range []struct {
		title   string
		routees []time.Duration
		stop    int // position of the stopped routee, counted from 1; 0 means none
		path    bool
		answer  string
		after   time.Duration
		err     error
	}{
		{"the fastest", []time.Duration{300 * ms, 100 * ms, 200 * ms}, 0, false, "b", 100 * ms, nil},
		{"one has stopped", []time.Duration{300 * ms, 100 * ms, 200 * ms}, 2, true, "c", 200 * ms, nil},
		{"one never answers", []time.Duration{0, 200 * ms}, 0, false, "b", 200 * ms, nil},
		{"none answers", []time.Duration{0, 0}, 0, false, "", time.Second, actor.ErrTimeout},
		{"all have stopped", []time.Duration{100 * ms}, 1, true, "", 0, ErrNoRoutee},
		{"no routees", nil, 0, false, "", 0, ErrNoRoutee},
	} {
		t.Run(test.title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys := testkit.New(t)
				refs := slow(sys, test.routees...)
				source := Refs(refs)
				if test.path { // refs by path aren't removed when their actor stops
					source = Paths(sys, "/user/a", "/user/b", "/user/c")[:len(refs)]
				}
				if test.stop > 0 {
					stopped(sys, refs[test.stop-1])
				}
				group := testkit.Must(Group(sys, "group", source, ScatterGather{Within: time.Second}))
				synctest.Wait()
				answer, took, err := ask(sys, group)
				require.ErrorIs(t, err, test.err)
				require.Equal(t, test.answer, answer)
				require.Equal(t, test.after, took)
				time.Sleep(time.Second)
				synctest.Wait()
				require.Zero(t, sys.Dropped(actor.DropLateReply), "the session has received the other answers")
			})
		})
	}
}

// Another routee is asked only after the interval, and the first answer is passed on at
// once.
func TestTailChoppingReturnsAtTheFirstAnswerOrFailsWithoutOne(t *testing.T) {
	for _, test := range []struct {
		title   string
		routees []time.Duration
		after   []time.Duration // the acceptable times until the answer
		asked   []int           // the acceptable numbers of routees that were asked
		err     error
	}{
		{"the first is fast enough", []time.Duration{5 * ms, 5 * ms}, []time.Duration{5 * ms}, []int{1}, nil},
		{"the second helps when the first is slow", []time.Duration{100 * ms, 5 * ms}, []time.Duration{5 * ms, 15 * ms}, []int{1, 2}, nil},
		{"all are asked, one after the other", []time.Duration{100 * ms, 100 * ms, 100 * ms}, []time.Duration{100 * ms}, []int{3}, nil},
		{"none answers", []time.Duration{0, 0}, []time.Duration{time.Second}, []int{2}, actor.ErrTimeout},
		{"no routees", nil, []time.Duration{0}, []int{0}, ErrNoRoutee},
	} {
		t.Run(test.title, func(t *testing.T) {
			for seed := range uint64(4) { // the seed decides which routee is asked first
				synctest.Test(t, func(t *testing.T) {
					sys := testkit.New(t, actor.Config{Seed: seed + 1})
					var asked atomic.Int64
					var refs []actor.PID
					for _, d := range test.routees {
						refs = append(refs, testkit.Must(sys.Spawn("", countRequests(&asked, after(d)))))
					}
					group, f := spawned(t, sys, config{source: Refs(refs), logic: TailChopping{Within: time.Second}})
					synctest.Wait()
					_, took, err := ask(sys, group)
					require.ErrorIs(t, err, test.err)
					require.Contains(t, test.after, took)
					time.Sleep(2 * time.Second)
					synctest.Wait()
					require.Contains(t, test.asked, int(asked.Load()))
					require.Zero(t, f.sessions.Load())
				})
			}
		})
	}
}

func TestTailChoppingDrawsEachRouteeOnceInAnyOrder(t *testing.T) {
	sys := testkit.New(t)
	refs, _ := countingRefs(sys, 4)
	router, orders := &routingRef{random: newRandom(sys, "orders")}, map[[4]actor.PID]bool{}
	for range 1000 {
		var order [4]actor.PID
		for s := (session{ref: router, routees: refs}); s.next < len(refs); s.next++ {
			order[s.next] = s.draw()
		}
		require.ElementsMatch(t, refs, order[:])
		orders[order] = true
	}
	require.Len(t, orders, 4*3*2)
}

func TestTailChoppingSkipsTheStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		slow(sys, 5*ms)
		group := testkit.Must(Group(sys, "group", Paths(sys, "/user/a", "/user/none", "/user/nobody"), TailChopping{Within: time.Second}))
		synctest.Wait()
		for range 10 {
			_, took, err := ask(sys, group)
			require.NoError(t, err)
			require.Equal(t, 5*ms, took)
		}
	})
}

func TestAFailureIsAnAnswer(t *testing.T) {
	sys := testkit.New(t)
	failing := testkit.Must(sys.Spawn("failing", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { ctx.Reply(actor.Failure{Err: actor.ErrStashFull}) })
	}))
	group := testkit.Must(Group(sys, "group", Refs{failing}, ScatterGather{}))
	_, _, err := ask(sys, group)
	require.ErrorIs(t, err, actor.ErrStashFull)
}

// A message without a sender still reaches the routees. The answer becomes a dead letter.
func TestScatterGatherWithoutAnAskerStillReachesTheRoutees(t *testing.T) {
	sys := testkit.New(t)
	p := testkit.NewProbe(t, sys)
	actor.Subscribe[actor.DeadLetter](sys, p)
	group := testkit.Must(Group(sys, "group", Refs(echoes(sys, "a")), ScatterGather{}))
	group.Tell("m")
	letter := testkit.ExpectAs[actor.DeadLetter](p)
	require.Equal(t, "m", letter.Message)
	require.Equal(t, actor.DropNoRecipient, letter.Reason)
	require.Equal(t, "/user/a", letter.From.Path())
}

func TestOpenQuestionsAreBounded(t *testing.T) {
	sys := testkit.New(t)
	group, f := spawned(t, sys, config{source: Refs(echoes(sys, "a")), logic: ScatterGather{}})
	f.sessions.Add(maxSessions)
	_, _, err := ask(sys, group)
	require.ErrorIs(t, err, ErrBusy)
	f.sessions.Add(-1)
	_, _, err = ask(sys, group)
	require.NoError(t, err)
}

func TestBroadcastGoesPastTheQuestions(t *testing.T) {
	sys := testkit.New(t)
	p := testkit.NewProbe(t, sys)
	group := testkit.Must(Group(sys, "group", Refs(echoes(sys, "a", "b")), ScatterGather{}))
	p.Tell(group, Broadcast{"m"})
	p.Expect("m")
	p.Expect("m")
}
