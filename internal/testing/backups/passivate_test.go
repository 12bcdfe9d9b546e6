package backups_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// This file tests what becomes of a state if messages are in the mailbox when its entity calls Passivate.

// The further actions of a closing account.
const (
	closeSoon       action = 100 + iota // calls Passivate after a moment, and then has work for two seconds
	depositOnTimer                      // makes a timer increase the balance
	depositBySelf                       // does so with a message to the account itself
	depositByChild                      // does so with a message of a child
	answerOnTimer                       // makes a timer increase the balance and answer
	depositAndUndo                      // changes the state, and changes it back
	closeAndDeposit                     // calls Passivate, and then increases the balance
	stopAccount                         // calls ctx.Stop
)

// closing is an account with further actions. Its PostStop changes the state too.
type closing struct {
	*account
	starts *int
}

func (c closing) PreStart(ctx *actor.Context) error {
	*c.starts++
	return c.account.PreStart(ctx)
}

func (c closing) PostStop(*actor.Context) { c.state.Attachment = append(c.state.Attachment, 1) }

// Signal runs the functions that the account's timers and children send.
func (closing) Signal(_ *actor.Context, msg any) { msg.(func())() }

func (c closing) Receive(ctx *actor.Context, r request) {
	self := ctx.Self()
	switch r.Do {
	case closeSoon:
		actor.AwaitCall(ctx, sleep(ctx.System(), 500*time.Millisecond), func(any, error) {
			sharding.Passivate(ctx)
			call(ctx, 2*time.Second, func() {})
		})
	case depositOnTimer:
		ctx.After(time.Second, c.deposit)
	case depositBySelf:
		ctx.Tell(self, c.deposit)
	case depositByChild:
		child, _ := ctx.Spawn("", func() actor.Actor { return actor.Func(func(ctx *actor.Context) { ctx.Tell(self, c.deposit) }) })
		ctx.Tell(child, "now")
	case answerOnTimer:
		responder := actor.ReplyLater(ctx, r)
		ctx.After(time.Second, func() {
			c.deposit()
			responder.Reply(c.statement())
		})
		return
	case depositAndUndo:
		c.state.Balance++
		call(ctx, time.Second, func() { c.state.Balance-- })
	case closeAndDeposit:
		sharding.Passivate(ctx)
		c.deposit()
	case stopAccount:
		ctx.Stop(self)
	default:
		c.account.Receive(ctx, r)
		return
	}
	actor.Reply(ctx, r, c.statement())
}

// sleep returns a call for actor.AwaitCall that takes d.
func sleep(sys *actor.System, d time.Duration) func(context.Context, func(any, error)) {
	return func(_ context.Context, done func(any, error)) { sys.Clock().AfterFunc(d, func() { done(nil, nil) }) }
}

// closeWith makes an account call Passivate while the given requests are in its mailbox. It returns when they
// have been sent.
func (b *bank) closeWith(from *simtest.Node, id int, behind ...action) {
	for _, do := range append([]action{closeSoon}, behind...) {
		from.Go(func() { _, _ = actor.Ask(context.Background(), b.region(from).Ref(strconv.Itoa(id)), request{Do: do}) })
		b.Run(50 * time.Millisecond)
	}
}

func TestPassivateDropsTheStateUnlessALaterMessageHasChangedIt(t *testing.T) {
	cases := []struct {
		name   string
		behind []action
		isKept bool
	}{
		{"no message", nil, false},
		{"a read", []action{read}, false},
		{"a change", []action{deposit}, true},
		{"a change and a read", []action{deposit, read}, true},
		{"a change in a callback", []action{depositLater}, true},
		{"a change that is undone", []action{depositAndUndo}, false},
		{"a change and another call", []action{deposit, closeAccount, read}, false},
		{"another call and a change", []action{closeAccount, deposit}, true},
		{"a change by the handler that calls Passivate", []action{closeAndDeposit, read}, false},
		{"a change and a stop", []action{deposit, stopAccount}, false},
		{"a timer", []action{depositOnTimer, read}, false},
		{"a message and a timer", []action{deposit, depositOnTimer}, true},
		{"a message to itself", []action{depositBySelf}, false},
		{"a child", []action{depositByChild}, false},
		{"a timer that answers a request", []action{answerOnTimer}, true},
	}
	inBank(t, 2, func(b *bank) {
		starts := map[string]*int{}
		b.wrap = func(id string, a *account) actor.Receiver[request] {
			if starts[id] == nil {
				starts[id] = new(int)
			}
			return closing{a, starts[id]}
		}
		from := b.open(host, host, web)[2]
		for id, c := range cases {
			started := starts[strconv.Itoa(id)]
			before := b.mustAsk(id, request{})
			*started = 0
			b.closeWith(from, id, c.behind...)
			b.Run(4 * time.Second)
			require.Equal(b.T(), c.isKept, *started == 1, "%s: the account has started %d times without a message", c.name, *started)
			after := b.mustAsk(id, request{})
			require.Equal(b.T(), c.isKept, after.Opened == before.Opened && after.Balance > before.Balance, "%s: %v follows %v", c.name, after, before)
		}
	})
}

func TestWhatAClosingAccountHasAnsweredOutlastsItsHost(t *testing.T) {
	for name, lose := range map[string]func(b *bank, n *simtest.Node){"crash": (*bank).kill, "stop": (*bank).stop} {
		t.Run(name, func(t *testing.T) {
			inBank(t, 2, func(b *bank) {
				b.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) { cfg.Shards = 1 }
				b.wrap = func(_ string, a *account) actor.Receiver[request] { return closing{a, new(int)} }
				nodes := b.open(host, host, web)
				before := b.askAll(read)
				b.closeWith(nodes[2], 0, deposit)
				b.closeWith(nodes[2], 1, read)
				b.Run(time.Second) // both have answered, and still finish their work
				lose(b, b.hostOf(0))
				after := b.askAll(read)
				require.Equal(b.T(), []int{before[0].Opened, 2}, []int{after[0].Opened, after[0].Balance})
				require.NotEqual(b.T(), before[1].Opened, after[1].Opened, "a read has brought the closed account back")
			})
		})
	}
}

func TestASavedAccountPassivatesWithoutLosingItsState(t *testing.T) {
	for backups := range 2 {
		inBank(t, 1, func(b *bank) {
			store, starts := &shelf{states: map[string]*accountState{}}, 0
			b.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) {
				cfg.Save, cfg.Backups = sharding.In(store), backups
			}
			b.wrap = func(_ string, a *account) actor.Receiver[request] { return closing{a, &starts} }
			from := b.open(host, host, web)[2]
			starts = 0
			b.closeWith(from, 0, deposit)
			b.closeWith(from, 1, read)
			b.Run(10 * time.Second)
			require.Zero(b.T(), starts)
			require.Equal(b.T(), []int{2, 1}, []int{b.mustAsk(0, request{}).Balance, b.mustAsk(1, request{}).Balance})
			require.Equal(b.T(), 2, starts)
		})
	}
}

func TestARememberedAccountIsForgottenOnlyWithItsState(t *testing.T) {
	inBank(t, 1, func(b *bank) {
		starts := 0
		b.configure = func(_ *simtest.Node, cfg *sharding.Config[request]) { cfg.Shards, cfg.Remember = 1, remember.InCluster }
		b.wrap = func(_ string, a *account) actor.Receiver[request] { return closing{a, &starts} }
		from := b.open(host, host, web)[2]
		b.closeWith(from, 0, deposit)
		b.closeWith(from, 1)
		b.Run(5 * time.Second)
		starts = 0
		b.stop(b.hostOf(0))
		b.Run(5 * time.Second)
		require.Equal(b.T(), accounts-1, starts)
		require.Equal(b.T(), []int{2, 0}, []int{b.mustAsk(0, request{}).Balance, b.mustAsk(1, request{}).Balance})
	})
}
