package backups_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// This file tests that entities with hooks start when their states arrive on a new host.

// hookless is an account without PreStart and PostStop, so only a message starts it.
type hookless struct{ account *account }

func (h hookless) WarmState() handoff.State { return h.account.WarmState() }

func (h hookless) Receive(ctx *actor.Context, r request) {
	_ = h.account.PreStart(ctx) // it opens a new account, and never fails
	h.account.Receive(ctx, r)
}

// withAndWithoutHooks is like inBank, but runs the script also with hookless accounts.
func withAndWithoutHooks(t *testing.T, seeds int, script func(b *bank)) {
	t.Run("with hooks", func(t *testing.T) { inBank(t, seeds, script) })
	t.Run("without hooks", func(t *testing.T) {
		inBank(t, seeds, func(b *bank) {
			b.wrap = func(_ string, a *account) actor.Receiver[request] { return hookless{a} }
			script(b)
		})
	})
}

// branch records the hooks of the accounts that a test opens with [bank.watchHooks].
type branch struct {
	*bank
	startTakes time.Duration // how long PreStart awaits a call
	startFails bool
	starts     map[string][]time.Duration // when each account has started
	ticks      map[string]int
	lastSaved  map[string]int // the balance that each account had in its latest PostStop
}

// watched is an account that has a timer, and reports its hooks to a branch.
type watched struct {
	*account
	branch *branch
	id     string
}

func (b *bank) watchHooks() *branch {
	br := &branch{bank: b, starts: map[string][]time.Duration{}, ticks: map[string]int{}, lastSaved: map[string]int{}}
	b.wrap = func(id string, a *account) actor.Receiver[request] { return &watched{a, br, id} }
	return br
}

// tick is the message of an account's timer. It goes to Signal, because it isn't a request.
type tick struct{}

func (w *watched) PreStart(ctx *actor.Context) error {
	br, sys := w.branch, ctx.System()
	br.starts[w.id] = append(br.starts[w.id], br.Elapsed())
	if br.startFails {
		return errors.New("a service is down")
	}
	ctx.Every(time.Second, tick{})
	if d := br.startTakes; d > 0 {
		actor.Await(ctx, func(c context.Context) (any, error) { return nil, await.Sleep(c, sys, d) }, func(any, error) {})
	}
	return w.account.PreStart(ctx)
}

func (w *watched) Signal(*actor.Context, any) { w.branch.ticks[w.id]++ }

func (w *watched) PostStop(*actor.Context) { w.branch.lastSaved[w.id] = w.state.Balance }

// openOnOneShard opens count accounts in a single shard, and returns the host of that shard. The
// cluster has one more host. The records of the hooks are then empty.
func (br *branch) openOnOneShard(count int, configure func(*sharding.Config[request])) (owner *simtest.Node) {
	br.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) {
		cfg.Shards = 1
		configure(cfg)
	}
	br.open(host, host, web)
	for id := accounts; id < count; id++ {
		br.mustAsk(id, request{Do: deposit})
	}
	clear(br.starts)
	clear(br.lastSaved)
	return br.hostOf(0)
}

func (br *branch) until(what string, within time.Duration, holds func() bool) {
	br.Until(what, within, func() string {
		if holds() {
			return ""
		}
		return "only " + strconv.Itoa(len(br.starts)) + " accounts have started"
	})
}

// firstStarts returns the sorted times at which the accounts have started for the first time.
func (br *branch) firstStarts() (times []time.Duration) {
	for all := range maps.Values(br.starts) {
		times = append(times, all[0])
	}
	slices.Sort(times)
	return times
}

func TestTimersResumeOnTheNextHost(t *testing.T) {
	for name, lose := range map[string]func(b *bank, n *simtest.Node){
		"crash": (*bank).kill,
		"stop":  (*bank).stop,
		"drain": (*bank).drain,
		"accounts that linger": func(b *bank, _ *simtest.Node) {
			b.askAll(stayBusy)
			b.add(host)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBank(t, 1, func(b *bank) {
				br := b.watchHooks()
				nodes := b.open(host, host, web)
				clear(br.starts)
				lose(b, nodes[1])
				b.Run(40 * time.Second)
				clear(br.ticks)
				b.Run(2 * time.Second)
				require.NotEmpty(b.T(), br.starts)
				require.Len(b.T(), br.ticks, accounts)
				b.requireNothingLost()
			})
		})
	}
}

func TestTimersResumeAfterAHandOffFromAHostWithoutBackups(t *testing.T) {
	inBank(t, 1, func(b *bank) {
		br, withBackups := b.watchHooks(), b.configure
		b.configure = withoutBackups
		old := b.open(host, web, web)[0]
		b.configure = withBackups
		b.add(host)
		b.settle()
		b.stop(old)
		b.Run(5 * time.Second)
		clear(br.ticks)
		b.Run(2 * time.Second)
		require.Len(b.T(), br.ticks, accounts)
	})
}

func TestTimersResumeAfterACancelledHandOff(t *testing.T) {
	inBank(t, 1, func(b *bank) {
		br := b.watchHooks()
		b.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) {
			cfg.Shards, cfg.WholeShards, cfg.HandOffTimeout = 2, true, 2*time.Second
			cfg.ShardOf = func(id string) int { return len(id) % 2 }
		}
		first := b.open(host, web, web)[0]
		b.mustAsk(0, request{Do: stayBusy})
		b.mustAsk(10, request{Do: stayBusy})
		clear(br.starts)
		b.add(host)
		br.until("the idle accounts of a busy shard have started again", 14*time.Second, func() bool { return len(br.starts) >= 5 })
		for id := range br.starts {
			require.Equal(b.T(), first.Addr(), b.region(first).Locate(id).Node.Addr, "the shard has moved")
		}
		b.requireNothingLost()
	})
}

func TestAnEntityWithoutHooksWaitsForItsNextMessage(t *testing.T) {
	inBank(t, 1, func(b *bank) {
		var created int
		b.wrap = func(_ string, a *account) actor.Receiver[request] {
			created++
			return hookless{a}
		}
		nodes := b.open(host, host, web)
		created = 0
		b.stop(nodes[0])
		b.Run(10 * time.Second)
		require.Zero(b.T(), created)
		b.requireNothingLost()
		require.NotZero(b.T(), created)
	})
}

func TestQuickStartsResumeInDoublingBatches(t *testing.T) {
	inBank(t, 1, func(b *bank) {
		quick := b.Swarm()
		quick.TurnMax = 0
		b.SetSwarm(quick)
		br := b.watchHooks()
		b.drain(br.openOnOneShard(63, func(*sharding.Config[request]) {}))
		b.Run(5 * time.Second)
		var sizes []int
		times := br.firstStarts()
		for i, at := range times {
			if i == 0 || at-times[i-1] > 5*time.Millisecond {
				sizes = append(sizes, 0)
			}
			sizes[len(sizes)-1]++
		}
		require.Equal(b.T(), []int{1, 2, 4, 8, 16, 32}, sizes)
	})
}

func TestSlowStartsResumeOneByOneButARequestDoesNotWaitForThem(t *testing.T) {
	inBank(t, 2, func(b *bank) {
		br := b.watchHooks()
		owner := br.openOnOneShard(40, func(*sharding.Config[request]) {})
		br.startTakes = 500 * time.Millisecond
		b.kill(owner)
		br.until("some accounts have started", time.Minute, func() bool { return len(br.starts) >= 3 })
		b.mustAsk(9, request{}) // its id is the last in the queue
		require.Less(b.T(), len(br.starts), 10)
		br.until("all accounts have started", time.Minute, func() bool { return len(br.starts) == 40 })
		require.Len(b.T(), br.starts["9"], 1)
		delete(br.starts, "9")
		times := br.firstStarts()
		for i := 1; i < len(times); i++ {
			require.GreaterOrEqual(b.T(), times[i]-times[i-1], br.startTakes)
		}
	})
}

func TestNoStateIsPassivatedWithoutItsPostStop(t *testing.T) {
	inBank(t, 1, func(b *bank) {
		br := b.watchHooks()
		owner := br.openOnOneShard(accounts, func(cfg *sharding.Config[request]) { cfg.PassivateAfter = 6 * time.Second })
		b.askAll(read)
		br.startTakes = time.Second // the last account waits longer for its start than PassivateAfter
		b.Crash(owner)
		br.until("all accounts have stopped", 2*time.Minute, func() bool { return len(br.lastSaved) == accounts })
		require.Equal(b.T(), 1, slices.Min(slices.Collect(maps.Values(br.lastSaved))))
	})
}

func TestResumedEntitiesEvictNoneThatIsInUse(t *testing.T) {
	inBank(t, 1, func(b *bank) {
		br, limit := b.watchHooks(), accounts
		b.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) { cfg.Shards, cfg.EntitiesMax = 1, limit }
		large := b.open(host, web, web)[0]
		limit = 4
		b.add(host)
		b.settle()
		clear(br.starts)
		br.startTakes = 200 * time.Millisecond
		b.drain(large)
		before := b.newest[5]
		b.mustAsk(5, request{})
		clear(br.lastSaved)
		br.until("all accounts have started", time.Minute, func() bool { return len(br.starts) == accounts })
		b.Run(5 * time.Second)
		require.Len(b.T(), br.lastSaved, accounts-4, "the accounts beyond the limit run their PostStop")
		require.Equal(b.T(), before, b.mustAsk(5, request{}))
	})
}

func TestAResumedStartThatFailsIsNotRepeatedAndKeepsTheStateUntilItIsIdle(t *testing.T) {
	inBank(t, 1, func(b *bank) {
		br := b.watchHooks()
		owner := br.openOnOneShard(accounts, func(cfg *sharding.Config[request]) { cfg.PassivateAfter = time.Minute })
		br.startFails = true
		b.drain(owner)
		b.Run(20 * time.Second)
		br.startFails = false
		require.Len(b.T(), br.starts["0"], 1)
		require.Equal(b.T(), 1, b.mustAsk(0, request{}).Balance)
		b.Run(2 * time.Minute)
		require.Zero(b.T(), b.mustAsk(1, request{}).Balance)
	})
}

// shelf is a store of states. Only one process uses each state at a time, so it checks no versions.
type shelf struct {
	states map[string]*accountState
	saves  int
	isDown bool
}

func (s *shelf) Load(_ context.Context, id string) (*accountState, string, error) {
	if s.states[id] == nil {
		return nil, "", nil
	}
	return new(*s.states[id]), "loaded", nil
}

func (s *shelf) Save(_ context.Context, id string, state *accountState, _ string) (string, error) {
	if s.isDown {
		return "", errors.New("the shelf is down")
	}
	s.states[id] = state
	s.saves++
	return strconv.Itoa(s.saves), nil
}

// deleting is a watched account that deletes its state when it is closed.
type deleting struct{ *watched }

func (d deleting) Receive(ctx *actor.Context, r request) {
	if r.Do != closeAccount {
		d.watched.Receive(ctx, r)
		return
	}
	actor.Reply(ctx, r, d.statement())
	sharding.Delete(ctx)
}

func TestSavedEntitiesResumeUnlessTheyAreDeleted(t *testing.T) {
	inBank(t, 2, func(b *bank) {
		br, store := b.watchHooks(), &shelf{states: map[string]*accountState{}}
		b.wrap = func(id string, a *account) actor.Receiver[request] { return deleting{&watched{a, br, id}} }
		owner := br.openOnOneShard(accounts, func(cfg *sharding.Config[request]) { cfg.Save = sharding.In(store) })
		b.Run(5 * time.Second)
		store.isDown = true // so the deletion stays in the backup
		b.mustAsk(3, request{Do: closeAccount})
		b.kill(owner)
		br.until("the accounts have started", time.Minute, func() bool { return len(br.starts) >= accounts-1 })
		store.isDown = false
		b.Run(30 * time.Second)
		require.NotContains(b.T(), br.starts, "3")
		require.Nil(b.T(), store.states["3"])
	})
}
