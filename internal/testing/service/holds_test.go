package service_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/storage/retention"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/memnet"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// divided is a service whose accounts run on the node "host", and whose projection is declared only
// on other nodes.
type divided struct {
	t        *testing.T
	network  *memnet.Network
	backend  troupe.Backend
	journal  *persistence.Memory // journal of the accounts
	host     *troupe.Node
	accounts *troupe.Entities[Command]
	down     atomic.Bool
	sum      atomic.Int64
}

// declaration declares the projection of a [divided] service, or something in its place.
type declaration func(d *divided, n *troupe.Node, accounts *troupe.Entities[Command]) error

func withProjection(cfg troupe.ProjectionConfig) declaration {
	return func(d *divided, n *troupe.Node, accounts *troupe.Entities[Command]) error {
		cfg.Role = "reports"
		_, err := troupe.Projection(n, "archive", accounts, d.handle, cfg)
		return err
	}
}

func withoutProjection(*divided, *troupe.Node, *troupe.Entities[Command]) error { return nil }

// layout specifies whether the accounts have a second journal, and whether their host has only that.
type layout struct{ ownJournal, hostLacksStore bool }

func runDivided(t *testing.T, stores layout, test func(d *divided)) {
	synctest.Test(t, func(t *testing.T) {
		d := &divided{t: t, network: memnet.New(), journal: persistence.NewMemory()}
		d.backend = troupe.Backend{Store: d.journal, Offsets: &projection.Memory{}}
		if stores.ownJournal {
			d.backend.Store = persistence.NewMemory()
		}
		t.Cleanup(func() { time.Sleep(2 * time.Minute) })
		complete := d.backend
		if stores.hostLacksStore {
			d.backend = troupe.Backend{}
		}
		d.host = d.start("host", "accounts", withoutProjection)
		d.backend = complete
		test(d)
	})
}

func (d *divided) handle(_ context.Context, events []projection.Event) error {
	if d.down.Load() {
		return projection.Outage(errors.New("the archive is down"))
	}
	for _, e := range events {
		changed, _ := e.Value.(Changed)
		d.sum.Add(int64(changed.By))
	}
	return nil
}

func (d *divided) start(name, role string, declare declaration) *troupe.Node {
	sys, err := actor.NewSystem("bank", actor.Config{Logger: zerolog.Nop()})
	require.NoError(d.t, err)
	cfg := cluster.Config{Listen: name + ":1", Advertise: name + ":1", JoinLater: true, Roles: []string{role}}
	cfg.Remote.Transport = d.network.Node(cfg.Listen)
	cl, err := cluster.Open(sys, cfg)
	require.NoError(d.t, err)
	n, err := troupe.Attach(cl, d.backend, troupe.Settings{}, func(n *troupe.Node) error {
		require.NoError(d.t, register(n))
		accounts, err := troupe.EventSourced(n, "account", Closing{}, troupe.EntityConfig[Account, Command]{
			Sharding:    sharding.Config[Command]{Role: "accounts"},
			Persistence: persistence.Config[Account]{Journal: d.journal, Snapshots: d.journal, SnapshotEvery: 2, DeleteEvents: true},
		})
		require.NoError(d.t, err)
		if name == "host" {
			d.accounts = accounts
		}
		return declare(d, n, accounts)
	})
	require.NoError(d.t, err)
	d.t.Cleanup(func() { d.stop(n) })
	require.NoError(d.t, cl.Join("host:1"))
	require.NoError(d.t, sys.Wait(d.t.Context(), cl.Up()))
	return n
}

func (d *divided) stop(n *troupe.Node) { require.NoError(d.t, n.Stop(context.Background())) }

func (d *divided) change(id string, by ...int) {
	for _, amount := range by {
		_, err := actor.Ask(d.t.Context(), d.accounts.Ref(id), Change{By: amount})
		require.NoError(d.t, err)
		synctest.Wait() // wait for the snapshot
	}
}

func (d *divided) hasFirstEvent(id string) bool {
	at, err := d.journal.OffsetOf(d.t.Context(), "account/"+id, 1)
	require.NoError(d.t, err)
	return !at.IsZero()
}

func (d *divided) waiting() error {
	gate, err := retention.Of(d.host.System())
	require.NoError(d.t, err)
	return gate.Err()
}

func TestAHostWaitsForAProjectionThatOnlyOtherNodesDeclare(t *testing.T) {
	inTwoParts := func(d *divided, n *troupe.Node, _ *troupe.Entities[Command]) error {
		var errs [2]error
		for i, name := range []string{"archive-a", "archive-b"} {
			cfg := projection.Config{Filter: persistence.Filter{}.Part(i, 2)}
			_, errs[i] = troupe.Projection(n, name, nil, d.handle, troupe.ProjectionConfig{Role: "reports", Projection: cfg})
		}
		return errors.Join(errs[:]...)
	}
	asAShare := func(d *divided, n *troupe.Node, _ *troupe.Entities[Command]) error {
		cfg := projection.Config{Name: "archive", Journal: d.journal, Target: projection.AtLeastOnce(d.backend.Offsets, d.handle)}
		_, err := actor.SpawnTyped(n.System(), "archive", func() actor.Receiver[projection.Command] {
			return projection.NewShare(cfg, projection.Share{Parts: 4, Count: 1})
		})
		return err
	}
	for title, c := range map[string]struct {
		declare           declaration
		ownJournal, stops bool
		hostLacksStore    bool
	}{
		"its target is down":                 {declare: withProjection(troupe.ProjectionConfig{})},
		"it selects by tag":                  {declare: withProjection(selecting("changes", false)), stops: true},
		"its node is down":                   {declare: withProjection(troupe.ProjectionConfig{}), stops: true},
		"it reads a second journal":          {declare: withProjection(troupe.ProjectionConfig{}), ownJournal: true, stops: true},
		"the host has no main store":         {declare: withProjection(troupe.ProjectionConfig{}), ownJournal: true, hostLacksStore: true},
		"it has parts, and no entity type":   {declare: inTwoParts, stops: true},
		"the program has spawned its actors": {declare: asAShare, stops: true},
	} {
		t.Run(title, func(t *testing.T) {
			runDivided(t, layout{c.ownJournal, c.hostLacksStore}, func(d *divided) {
				reports := d.start("reports", "reports", c.declare)
				time.Sleep(time.Minute)
				d.change("prompt", 1, 0)
				require.False(d.t, d.hasFirstEvent("prompt"), "beside a healthy projection, Delete has erased when it answers")

				d.down.Store(true)
				if c.stops {
					d.stop(reports)
				}
				d.change("closed", 10, 0)
				d.change("busy", 100, 100, 100, 100, 100, 100, 100, 100)
				time.Sleep(10 * time.Minute)
				require.True(d.t, d.hasFirstEvent("closed") && d.hasFirstEvent("busy"))
				require.ErrorContains(d.t, d.waiting(), "because projection archive")
				require.ErrorContains(d.t, d.waiting(), `delays the erasure of "account/closed"`)

				d.down.Store(false)
				if c.stops {
					d.start("successor", "reports", c.declare)
				}
				time.Sleep(2 * time.Minute)
				require.EqualValues(d.t, 811, d.sum.Load())
				require.False(d.t, d.hasFirstEvent("closed") || d.hasFirstEvent("busy"))
				require.NoError(d.t, d.waiting())
			})
		})
	}
}

func TestTheHoldOfARemovedProjectionEnds(t *testing.T) {
	for title, c := range map[string]struct {
		role    string
		declare declaration
	}{
		"its nodes no longer declare it": {"reports", withoutProjection},
		"it is renamed": {"reports", func(d *divided, n *troupe.Node, accounts *troupe.Entities[Command]) error {
			_, err := troupe.Projection(n, "renamed", accounts, d.handle, troupe.ProjectionConfig{Role: "reports"})
			return err
		}},
		"its role is gone, and another node waives it": {"other", withProjection(troupe.ProjectionConfig{MayMissDeleted: true})},
	} {
		t.Run(title, func(t *testing.T) {
			runDivided(t, layout{}, func(d *divided) {
				d.stop(d.start("reports", "reports", withProjection(troupe.ProjectionConfig{})))
				d.change("ada", 1, 0)
				time.Sleep(5 * time.Minute)
				require.True(d.t, d.hasFirstEvent("ada"))
				require.ErrorContains(d.t, d.waiting(), `has the roles ["reports"]`)
				require.ErrorContains(d.t, d.waiting(), "MayMissDeleted")

				successor := d.start("successor", c.role, c.declare)
				time.Sleep(time.Minute)
				require.False(d.t, d.hasFirstEvent("ada"))
				require.NoError(d.t, d.waiting())
				d.change("bert", 1, 0)
				require.False(d.t, d.hasFirstEvent("bert"), "later erasures don't wait")
				d.stop(successor)
			})
		})
	}
}

func TestAHoldOutlastsTheRestartOfTheOnlyUpdatedNode(t *testing.T) {
	runDivided(t, layout{}, func(d *divided) {
		d.start("outdated", "reports", withoutProjection)
		d.down.Store(true)
		updated := d.start("updated", "reports", withProjection(troupe.ProjectionConfig{}))
		d.change("ada", 1, 0)
		time.Sleep(5 * time.Minute)
		require.True(d.t, d.hasFirstEvent("ada"), "one member that declares the projection is enough")
		d.stop(updated)
		time.Sleep(10 * time.Second)
		d.start("restarted", "reports", withProjection(troupe.ProjectionConfig{}))
		time.Sleep(5 * time.Minute)
		require.True(d.t, d.hasFirstEvent("ada"))
	})
}

func TestADeletionDuringTheSetupWaitsForTheProjectionsThatFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &divided{t: t, journal: persistence.NewMemory()}
		sys, err := actor.NewSystem("bank", actor.Config{Logger: zerolog.Nop()})
		require.NoError(t, err)
		cfg := cluster.Config{Listen: "host:1", Advertise: "host:1", JoinLater: true}
		cfg.Remote.Transport = memnet.New().Node(cfg.Listen)
		cl, err := cluster.Open(sys, cfg)
		require.NoError(t, err)
		require.NoError(t, cl.Join(cfg.Listen))
		n, err := troupe.Attach(cl, troupe.Backend{Store: d.journal, Offsets: &projection.Memory{}}, troupe.Settings{}, func(n *troupe.Node) error {
			require.NoError(t, register(n))
			d.accounts = troupe.Must(troupe.EventSourced(n, "account", Closing{}))
			d.change("ada", 7, 0)
			_, err := troupe.Projection(n, "archive", d.accounts, d.handle)
			return err
		})
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.EqualValues(t, 7, d.sum.Load())
		require.False(t, d.hasFirstEvent("ada"))
		d.stop(n)
		time.Sleep(2 * time.Minute)
	})
}

// briefStates is a durable state that stops after each change, as if it were passivated.
type briefStates struct {
	persistence.StateEffects[Account]
}

func (b briefStates) Decide(s Account, command Command) persistence.Effect[Account, Account] {
	s.Balance += command.(Change).By
	return persistence.Reply(b.Persist(s), command, s).ThenStop()
}

func TestASlowProjectionNeitherDelaysCommandsNorLetsOldStatesPileUp(t *testing.T) {
	for _, batchTakes := range []time.Duration{0, 400 * time.Millisecond, 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			var accounts *troupe.Entities[Command]
			var handled atomic.Int64
			n := troupetest.Start(t, func(n *troupe.Node) error {
				require.NoError(t, register(n))
				accounts = troupe.Must(troupe.DurableState(n, "account", briefStates{}))
				_, err := troupe.Projection(n, "archive", accounts, func(_ context.Context, events []projection.Event) error {
					time.Sleep(batchTakes)
					handled.Add(int64(len(events)))
					return nil
				})
				return err
			})
			const commands = 600
			for i := range commands {
				began := time.Now()
				_, err := actor.Ask(t.Context(), accounts.Ref("ada"), Change{By: 1})
				require.NoError(t, err)
				require.True(t, i == 0 || time.Since(began) == 0, "command %d has taken %v", i, time.Since(began))
				time.Sleep(100 * time.Millisecond)
			}
			stored := 0
			for range n.Backend().Store.Replay(t.Context(), "account/ada", 1, persistence.SeqMax) {
				stored++
			}
			require.Less(t, stored, commands/2)
			time.Sleep(time.Minute)
			require.EqualValues(t, commands, handled.Load())
		})
	}
}

func TestAStateProjectionReceivesTheStatesOfAnEntityThatIsBeingErased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &divided{t: t}
		var balances []int
		n := troupetest.Start(t, func(n *troupe.Node) error {
			require.NoError(t, register(n))
			d.accounts = troupe.Must(troupe.EventSourced(n, "account", Closing{}))
			_, err := troupe.StateProjection(n, "archive", d.accounts, func(_ context.Context, s troupe.State[Account], _ projection.Event) error {
				if d.down.Load() {
					return projection.Outage(errors.New("the archive is down"))
				}
				balances = append(balances, s.Value.Balance)
				return nil
			})
			return err
		})
		d.change("ada", 1)
		time.Sleep(time.Minute)
		d.down.Store(true)
		d.change("ada", 2, 3, 0)
		n.Restart() // the projection must rebuild the state from the journal
		d.down.Store(false)
		time.Sleep(2 * time.Minute)
		require.NoError(t, n.Stop(context.Background()))
		require.Equal(t, []int{1, 3, 6, 0}, balances)
	})
}

// onlyAccounts is a wrapper of a journal that refuses to read the records of holds.
type onlyAccounts struct{ persistence.Journal }

func (j onlyAccounts) HighestSeq(ctx context.Context, id string) (uint64, error) {
	if strings.HasPrefix(id, journals.HoldsPrefix) {
		return 0, errors.New("not an account")
	}
	return j.Journal.HighestSeq(ctx, id)
}

func TestAnEntityWhoseJournalIsAWrapperNeedsNoHoldsFromIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		journal := persistence.NewMemory()
		var accounts *troupe.Entities[Command]
		troupetest.Start(t, func(n *troupe.Node) (err error) {
			require.NoError(t, register(n))
			cfg := troupe.EntityConfig[Account, Command]{Persistence: persistence.Config[Account]{Journal: onlyAccounts{journal}}}
			accounts, err = troupe.EventSourced(n, "account", Closing{}, cfg)
			return err
		})
		d := &divided{t: t, journal: journal, accounts: accounts}
		d.change("ada", 5, 0)
		require.False(t, d.hasFirstEvent("ada"))
	})
}
