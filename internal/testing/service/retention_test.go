package service_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/storage/retention"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// Closing is an account that is deleted by a change of 0.
type Closing struct{ Accounts }

func (c Closing) Decide(s Account, command Command) persistence.Effect[Account, Changed] {
	if command.(Change).By == 0 {
		return persistence.Reply(c.Delete(), command, Account{})
	}
	effect := c.Accounts.Decide(s, command).Tag("changes")
	if command.(Change).By == largeChange {
		return effect.Tag("large")
	}
	return effect
}

// largeChange is the amount of a change that has the tag "large".
const largeChange = 777

// archive is a service whose projection must see every change of its accounts.
type archive struct {
	t                  *testing.T
	backend            troupe.Backend
	node               *troupe.Node
	accounts           *troupe.Entities[Command]
	down               atomic.Bool
	sum                atomic.Int64
	takes, stopTimeout time.Duration // the duration of a batch, and its stop timeout
	tag                string        // the tag that the projection selects
	released, skips    bool          // released sets MayMissDeleted; skips sets SkipRecovery
}

func (a *archive) setup(n *troupe.Node) (err error) {
	require.NoError(a.t, register(n))
	stored := persistence.Config[Account]{SnapshotEvery: 2, DeleteEvents: true, SkipRecovery: a.skips}
	a.accounts, err = troupe.EventSourced(n, "account", Closing{}, troupe.EntityConfig[Account, Command]{Persistence: stored})
	require.NoError(a.t, err)
	_, err = troupe.Projection(n, "archive", a.accounts, func(ctx context.Context, events []projection.Event) error {
		select {
		case <-time.After(a.takes):
		case <-ctx.Done():
			return ctx.Err()
		}
		if a.down.Load() {
			return projection.Outage(errors.New("the archive is down"))
		}
		for _, e := range events {
			changed, _ := e.Value.(Changed)
			a.sum.Add(int64(changed.By))
		}
		return nil
	}, troupe.ProjectionConfig{
		MayMissDeleted: a.released, Projection: projection.Config{StopTimeout: a.stopTimeout, Filter: persistence.Filter{Tag: a.tag}},
	})
	return err
}

func (a *archive) start(name string) {
	sys, err := actor.NewSystem("bank", actor.Config{Logger: zerolog.Nop()})
	require.NoError(a.t, err)
	cfg := cluster.Config{Listen: name + ":1", Advertise: name + ":1", JoinLater: true}
	cfg.Remote.Transport = memnet.New().Node(cfg.Listen)
	if a.node != nil {
		cfg.Membership.CreatedAfter = a.node.Cluster().State().Created
	}
	cl, err := cluster.Open(sys, cfg)
	require.NoError(a.t, err)
	a.node, err = troupe.Attach(cl, a.backend, troupe.Settings{}, a.setup)
	require.NoError(a.t, err)
	require.NoError(a.t, cl.Join(cl.Self().Addr))
	require.NoError(a.t, sys.Wait(a.t.Context(), cl.Up()))
}

func (a *archive) change(id string, by int) {
	_, err := actor.Ask(a.t.Context(), a.accounts.Ref(id), Change{By: by})
	require.NoError(a.t, err)
	synctest.Wait() // wait for the snapshot
}

func (a *archive) stored(id string) (events int) {
	for _, err := range a.backend.Store.Replay(a.t.Context(), "account/"+id, 1, persistence.SeqMax) {
		require.NoError(a.t, err)
		events++
	}
	return events
}

func (a *archive) waiting() error {
	gate, err := retention.Of(a.node.System())
	require.NoError(a.t, err)
	return gate.Err()
}

// hangingDeletions is a store that never answers a deletion of an account's events.
type hangingDeletions struct{ *persistence.Memory }

func (s hangingDeletions) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	if id == "account/busy" {
		<-ctx.Done()
	}
	return s.Memory.DeleteTo(ctx, id, epoch, seq)
}

func TestAHangingDeletionDoesNotUseUpTheTimeOfAHandOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := hangingDeletions{persistence.NewMemory()}
		a := &archive{t: t, backend: troupe.Backend{Store: store, Offsets: &projection.Memory{}}, released: true}
		a.start("a")
		for range 6 {
			a.change("busy", 1)
		}
		began := time.Now()
		require.NoError(t, a.node.System().Stop(context.Background()))
		require.Less(t, time.Since(began), 5*time.Second, "a hand-off is forced after 8 s")
		require.Equal(t, 6, a.stored("busy"))
		time.Sleep(2 * time.Minute)
	})
}

func TestDeletionsWaitForAProjectionThatMustSeeEverything(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			a := &archive{t: t, backend: troupe.Backend{Store: persistence.NewMemory(), Offsets: &projection.Memory{}}}
			a.start("a")
			defer func() {
				require.NoError(t, a.node.System().Stop(context.Background()))
				time.Sleep(2 * time.Minute)
			}()
			a.change("prompt", 1)
			a.change("prompt", 0)
			require.Equal(t, 1, a.stored("prompt"), "without an outage, Delete has erased when it answers")
			a.down.Store(true)
			for range 20 {
				a.change("busy", 1)
				a.change("closed", 1)
				time.Sleep(2 * time.Second)
			}
			a.change("closed", 0)
			require.Equal(t, []int{20, 21}, []int{a.stored("busy"), a.stored("closed")})
			require.ErrorContains(t, a.waiting(), "3 deletions of events wait, because projection archive hasn't handled")
			if restarts {
				require.NoError(t, a.node.System().Stop(context.Background()))
				time.Sleep(time.Minute)
				a.start("b")
			}
			a.down.Store(false)
			time.Sleep(2 * time.Minute)
			require.EqualValues(t, 41, a.sum.Load())
			require.Equal(t, 1, a.stored("closed"))
			require.True(t, restarts || a.stored("busy") < 10, "retention has caught up")
			require.NoError(t, a.waiting())
		})
	}
}

func TestAPostponedErasureIsCompletedAfterItsNodeHasEnded(t *testing.T) {
	for title, c := range map[string]struct {
		tag             string
		released, skips bool
		hidden          bool // the deletion is hidden by events of release 0.3, which has no checkpoints
	}{
		"the reader doesn't select the deletion": {tag: "changes"},
		"the hold is removed":                    {released: true},
		"the entity skips its recovery":          {skips: true},
		"an older release hides the deletion":    {skips: true, hidden: true},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := persistence.NewMemory()
				a := &archive{t: t, backend: troupe.Backend{Store: store, Offsets: &projection.Memory{}}, tag: c.tag, skips: c.skips}
				a.down.Store(true)
				a.start("a")
				for _, by := range []int{1, 0, 1, 1, 1, 1, 1} {
					a.change("ada", by)
				}
				time.Sleep(time.Minute)
				require.NoError(t, a.node.System().Stop(context.Background()))
				time.Sleep(time.Minute)
				isStored := func(id string) bool {
					at, err := store.OffsetOf(t.Context(), id, 1)
					require.NoError(t, err)
					return !at.IsZero()
				}
				require.True(t, isStored("account/ada"))
				if c.hidden {
					appendCopies(t, store, "account/ada", 4)
				}
				a.down.Store(false)
				a.released = c.released
				a.start("b")
				time.Sleep(2 * time.Minute)
				require.NoError(t, a.node.System().Stop(context.Background()))
				time.Sleep(2 * time.Minute)
				require.False(t, isStored("account/ada"))
				require.False(t, isStored("troupe.erasures/account"))
				require.True(t, c.released || a.sum.Load() >= 6, "the reader has seen the erased event")
			})
		})
	}
}

// appendCopies appends the last event of id n more times.
func appendCopies(t *testing.T, store *persistence.Memory, id string, n int) {
	var last persistence.Event
	for e, err := range store.Replay(t.Context(), id, 1, persistence.SeqMax) {
		require.NoError(t, err)
		last = e
	}
	for range n {
		last.Seq++
		require.NoError(t, store.Append(t.Context(), id, last.Epoch, []persistence.Event{last}))
	}
}

func TestTheStopOfANodeWaitsForTheStopTimeoutOfAProjection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backend := troupe.Backend{Store: persistence.NewMemory(), Offsets: &projection.Memory{}}
		a := &archive{t: t, backend: backend, takes: 22 * time.Second, stopTimeout: 25 * time.Second}
		a.start("a")
		time.Sleep(10 * time.Second)
		a.change("ada", 1)
		time.Sleep(time.Second)
		require.NoError(t, a.node.System().Stop(context.Background()))
		require.EqualValues(t, 1, a.sum.Load())
		time.Sleep(2 * time.Minute)
	})
}

func TestTheStopOfANodeEndsTheBatchOfAProjectionAfterAShortStopTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backend := troupe.Backend{Store: persistence.NewMemory(), Offsets: &projection.Memory{}}
		a := &archive{t: t, backend: backend, takes: 6 * time.Second, stopTimeout: time.Second}
		a.start("a")
		time.Sleep(10 * time.Second)
		a.change("ada", 1)
		time.Sleep(time.Second)
		require.NoError(t, a.node.System().Stop(context.Background()))
		time.Sleep(2 * time.Minute)
		require.Zero(t, a.sum.Load())
	})
}
