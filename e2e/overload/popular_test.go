package overload_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// Unlike the drill, this test runs in the simulator. One entity shares its appends, and so can store
// pollCapacity votes a second.
const (
	votesPerAppend = 16
	commitTime     = 80 * time.Millisecond
	pollCapacity   = votesPerAppend * int(time.Second) / int(commitTime)
	voteTimeout    = 2 * time.Second
	hostMemory     = 16 << 20
)

// The entity receives four times as many votes as it can store. With small votes, load shedding must
// refuse the excess. With large ones, the memory limit is reached first.
func TestAPopularEntityKeepsItsCapacityUnderOverload(t *testing.T) {
	for name, bytes := range map[string]int{"load shedding": 100, "memory limit": 128 << 10} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				e := startElection(w, bytes)
				before := e.offer(pollCapacity/2, 2*time.Second)
				e.offer(4*pollCapacity, 4*voteTimeout) // load shedding reacts only to a sustained overload
				during := e.offer(4*pollCapacity, 5*time.Second)
				e.offer(pollCapacity/2, 2*voteTimeout)
				after := e.offer(pollCapacity/2, 2*time.Second)
				w.Run(2 * voteTimeout)

				t := w.T()
				t.Logf("during the overload: %+v; at most %d bytes in mailboxes", *during, e.mostBytes)
				require.Equal(t, before.sent, before.answered, "%+v", *before)
				require.GreaterOrEqual(t, during.answered, 5*pollCapacity*90/100, "%+v", *during)
				require.GreaterOrEqual(t, during.refusedEarly, (during.sent-during.answered)*95/100, "%+v", *during)
				require.Equal(t, after.sent, after.answered, "%+v", *after)
				require.LessOrEqual(t, e.mostBytes, int64(hostMemory*85/100))
				require.Equal(t, name == "memory limit", e.host.System().Dropped(actor.DropOverBudget) > 0, "refusals for lack of memory")
				e.audit()
				w.StaysBusy()
			})
		})
	}
}

type (
	vote struct {
		actor.Returns[bool]
		Number, Bytes int
	}
	voted struct{ Number int }
	poll  struct {
		persistence.Effects[int, voted]
	}
)

func (v vote) MessageSize() int { return v.Bytes }

func (p poll) Decide(_ int, v vote) persistence.Effect[int, voted] {
	return persistence.Reply(p.Persist(voted{v.Number}), v, true)
}

func (poll) Evolve(votes int, _ voted) int { return votes + 1 }

// slowCommits is a journal whose appends take commitTime, whatever their size.
type slowCommits struct {
	persistence.Journal
	sys *actor.System
}

func (j slowCommits) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if err := await.Sleep(ctx, j.sys, commitTime); err != nil {
		return err
	}
	return j.Journal.Append(ctx, id, epoch, events)
}

// election is a poll on one node, and its voters on another.
type election struct {
	w           *simtest.World
	host, front *simtest.Node
	poll        actor.Ref[vote] // for the front
	voteBytes   int
	results     []error // results[i] is the result of the vote with the number i
	mostBytes   int64   // peak size of the host's mailboxes
}

// turnout counts the outcomes of the votes that were sent during one period.
type turnout struct {
	sent, answered int
	refusedEarly   int // reported as not done, within a quarter of the timeout
}

func startElection(w *simtest.World, voteBytes int) *election {
	w.SetSwarm(simtest.Swarm{LatencyBase: 300 * time.Microsecond, LatencyTail: 100 * time.Microsecond, MemoryLimit: hostMemory})
	e := &election{w: w, voteBytes: voteBytes}
	service := troupetest.Simulate(w, func(n *troupe.Node) error {
		var cfg troupe.EntityConfig[int, vote]
		cfg.Sharding.Role = "host"
		cfg.Persistence = persistence.Config[int]{Journal: slowCommits{n.Backend().Store, n.System()}, CommandsPerAppend: votesPerAppend}
		registered := n.Register(troupe.Named[vote]("overload.Vote.v1"), troupe.Named[voted]("overload.Voted.v1"))
		polls, err := troupe.EventSourced(n, "poll", poll{}, cfg)
		if err == nil && !n.HasRole("host") {
			e.poll = polls.Ref("1")
		}
		return errors.Join(registered, err)
	})
	e.host, e.front = service.Add("host", "host"), service.Add("front")
	w.Until("both nodes are up", time.Minute, w.AllUp(e.host, e.front))
	w.Run(3 * time.Second)
	return e
}

// offer sends votes at random times for the duration d, whether or not earlier ones were answered. The
// result is complete one timeout later.
func (e *election) offer(perSecond int, d time.Duration) *turnout {
	u, random := &turnout{}, e.w.Rand(fmt.Sprint("votes from ", len(e.results)))
	for end := e.w.Elapsed() + d; e.w.Elapsed() < end; u.sent++ {
		e.w.Run(time.Duration(random.ExpFloat64() * float64(time.Second) / float64(perSecond)))
		e.mostBytes = max(e.mostBytes, e.host.System().MailboxBytes())
		number, sent := len(e.results), e.w.Elapsed()
		e.results = append(e.results, actor.ErrTimeout)
		e.front.Go(func() {
			_, err := actor.Ask(actor.WithAskTimeout(context.Background(), voteTimeout), e.poll, vote{Number: number, Bytes: e.voteBytes})
			e.results[number] = err
			switch {
			case err == nil:
				u.answered++
			case troupe.NotDone(err) && e.w.Elapsed()-sent < voteTimeout/4:
				u.refusedEarly++
			}
		})
	}
	return u
}

// audit requires that the journal has each answered vote, no vote twice, and none that was reported as
// not done.
func (e *election) audit() {
	t, sys, times := e.w.T(), e.host.System(), make([]int, len(e.results))
	for event, err := range e.w.Stored().Replay(context.Background(), "poll/1", 1, persistence.SeqMax) {
		require.NoError(t, err)
		value, err := sys.Registry().Decode(sys.Scope(), event.Name, event.Payload)
		require.NoError(t, err)
		times[value.(voted).Number]++
	}
	for number, err := range e.results {
		if times[number] > 1 || err == nil && times[number] == 0 || troupe.NotDone(err) && times[number] > 0 {
			e.w.Failf("vote %d is stored %d times, and its result is %v", number, times[number], err)
		}
	}
}
