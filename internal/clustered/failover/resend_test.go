package failover_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
)

func TestOnlyReadsAreSentAgainAndAheadOfHeldMessages(t *testing.T) {
	withBothRefs(t, nil, func(t *testing.T, w *world, ref actor.Ref[request], host *node) {
		w.Stall(host.Cluster)
		first := ask(ref, request{N: 1, ReadOnly: true}, 30*time.Second)
		write := ask(ref, request{N: -1}, 30*time.Second)
		second := ask(ref, request{N: 2, ReadOnly: true}, 30*time.Second)
		w.fail(host, freeze)
		tell(ref, 3, 10)

		answer := <-first
		require.NoError(t, answer.err)
		require.Equal(t, answer, <-second)
		require.Equal(t, numbers(1, 10), w.handledAt(answer.addr))
		require.Error(t, (<-write).err)
		require.Zero(t, access.System(w.sender.System()).Stats.TempNames())
		w.Cut(host.Cluster)
	})
}

func TestAReadAloneMakesItsSenderLookForTheSuccessor(t *testing.T) {
	withBothRefs(t, nil, func(t *testing.T, w *world, ref actor.Ref[request], host *node) {
		w.Stall(host.Cluster)
		require.NoError(t, (<-ask(ref, request{ReadOnly: true}, 13*time.Second)).err)
		w.Cut(host.Cluster)
	})
}

func TestAPauseRepeatsNothing(t *testing.T) {
	withBothRefs(t, nil, func(t *testing.T, w *world, ref actor.Ref[request], host *node) {
		w.Stall(host.Cluster)
		read := ask(ref, request{N: 1, ReadOnly: true}, 30*time.Second)
		time.Sleep(2 * time.Second)
		w.Heal(host.Cluster)
		require.NoError(t, (<-read).err)
		time.Sleep(10 * time.Second)
		require.Equal(t, []int{1}, w.handledAt(host.Self().Addr))
	})
}

func TestOnlyAHostInTroubleIsForgivenItsFailures(t *testing.T) {
	withBothRefs(t, nil, func(t *testing.T, w *world, ref actor.Ref[request], host *node) {
		failing := request{ReadOnly: true, FailAt: host.Self().Addr}
		require.ErrorIs(t, (<-ask(ref, failing, time.Millisecond)).err, persistence.ErrFenced)

		w.fail(host, freeze)
		read := ask(ref, failing, 30*time.Second)
		w.Heal(host.Cluster)
		time.Sleep(time.Second)
		w.Cut(host.Cluster)
		require.NoError(t, (<-read).err)
	})
}

func TestAKeptAskLeavesNothingBehind(t *testing.T) {
	withBothRefs(t, nil, func(t *testing.T, w *world, ref actor.Ref[request], host *node) {
		require.NoError(t, (<-ask(ref, request{ReadOnly: true}, time.Second)).err)
		w.Stall(host.Cluster)
		late := <-ask(ref, request{N: 1, ReadOnly: true}, 100*time.Millisecond)
		require.ErrorIs(t, late.err, actor.ErrTimeout)
		require.False(t, troupe.NotDone(late.err))
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(100*time.Millisecond, cancel)
		_, err := actor.Ask(ctx, ref, request{N: 2, ReadOnly: true})
		require.ErrorIs(t, err, context.Canceled)
		require.Zero(t, access.System(w.sender.System()).Stats.TempNames())

		w.fail(host, crash)
		require.Empty(t, w.handledAt(w.hostOf(ref).Self().Addr))
	})
}

// interrupting is a store that calls a function once, when it has stored events.
type interrupting struct {
	persistence.Store
	stored chan func()
}

func (s interrupting) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	err := s.Store.Append(ctx, id, epoch, events)
	select {
	case f := <-s.stored:
		f()
	default:
	}
	return err
}

func TestAStoredButUnansweredCommandIsResentOnlyWithDeduplication(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	for _, tc := range []struct {
		title     string
		resend    bool
		forgetful []string // the hosts with SkipRecovery, which remember no commands
		key       string
		timeout   time.Duration
		succeeds  bool
	}{
		{title: "gets its first answer", resend: true, key: "k", timeout: 30 * time.Second, succeeds: true},
		{title: "is in doubt at its deadline", resend: true, key: "k", timeout: 10 * time.Second},
		{title: "fails without the setting", key: "k", timeout: 30 * time.Second},
		{title: "fails without an id", resend: true, timeout: 30 * time.Second},
		{title: "fails with the id of a delivery, which counts only with RememberCommands", resend: true, timeout: 30 * time.Second,
			key: delivery.Delivery[int]{Source: "till", ID: 1}.CommandID().Key},
		{title: "fails if its host didn't deduplicate", resend: true, forgetful: []string{"b:1"}, key: "k", timeout: 30 * time.Second},
		{title: "fails if the successor doesn't deduplicate", resend: true, forgetful: []string{"c:1", "d:1"}, key: "k", timeout: 30 * time.Second},
	} {
		t.Run(tc.title, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				store := interrupting{w.store, make(chan func(), 1)}
				w.store = store
				w.account = func(addr string, c *troupe.EntityConfig[int, request]) {
					c.ResendCommands = tc.resend && addr == "a:1"
					c.Persistence.SkipRecovery = slices.Contains(tc.forgetful, addr)
				}
				w.start()
				host := w.hosts[0]
				ref := w.entityOn(w.sender.accounts, host) // the first shard, so the sender knows no other host
				store.stored <- func() { w.Cut(host.Cluster) }
				o := <-ask(ref, request{N: 1, Key: tc.key}, tc.timeout)
				if tc.succeeds {
					require.Equal(t, outcome{addr: "b:1"}, o)
				} else {
					require.ErrorIs(t, o.err, actor.ErrTimeout)
					require.False(t, troupe.NotDone(o.err))
				}
				require.Equal(t, []int{1}, w.handledAt("b:1"))
				require.Empty(t, w.handledAt(w.hostOf(ref).Self().Addr), "the command has taken effect twice")
			})
		})
	}
}

// anonymous is a behaviour whose commands have no ids.
type anonymous struct {
	persistence.Effects[int, stored]
}

func (a anonymous) Decide(int, stored) persistence.Effect[int, stored] { return a.None() }
func (anonymous) Evolve(count int, _ stored) int                       { return count }

func TestResendCommandsNeedsDeduplication(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		_, err := troupe.Attach(w.Open("a:1"), troupe.Backend{Store: w.store}, troupe.Settings{}, func(n *troupe.Node) error {
			skips := troupe.EntityConfig[int, request]{ResendCommands: true, Persistence: persistence.Config[int]{SkipRecovery: true}}
			_, forgetful := troupe.EventSourced[int, request, stored](n, "account", account{}, skips)
			cfg := troupe.EntityConfig[int, stored]{ResendCommands: true}
			_, withoutID := troupe.EventSourced[int, stored, stored](n, "anonymous", anonymous{}, cfg)
			return errors.Join(forgetful, withoutID)
		})
		require.ErrorContains(t, err, "Persistence.SkipRecovery is set")
		require.ErrorContains(t, err, "give it the method CommandID")
	})
}
