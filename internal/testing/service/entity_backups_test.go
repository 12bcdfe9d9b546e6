package service_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// purse keeps an account in its warm state.
type purse struct{ account Account }

func newPurse(*troupe.Entity) actor.Receiver[Change] { return &purse{} }

func (p *purse) WarmState() handoff.State { return handoff.Of(&p.account) }

func (p *purse) Receive(ctx *actor.Context, c Change) {
	p.account.Balance += c.By
	actor.Reply(ctx, c, p.account)
}

func settingsFrom(t *testing.T, text string) (s troupe.Settings) {
	require.NoError(t, config.Load(fileWith(t, text), &s.Config))
	return s
}

func TestTheSettingsOfBackupsComeFromTheFileAndTheEnvironment(t *testing.T) {
	const section = "{backups: 1, backupEvery: 3s, answerBeforeBackup: true}"
	for title, c := range map[string]struct {
		file string
		env  map[string]string
	}{
		"the type's section":  {file: "entityTypes: {purse: " + section + "}\ncrawlers: " + section},
		"the general section": {file: "sharding: " + section + "\ncrawlers: " + section},
		"the type's variable": {file: "{}", env: map[string]string{"TROUPE_ENTITY_TYPES": "{purse: " + section + "}", "TROUPE_CRAWLERS": section}},
		"general variables": {file: "crawlers: " + section, env: map[string]string{
			"TROUPE_SHARDING_BACKUPS": "1", "TROUPE_SHARDING_BACKUP_EVERY": "3s", "TROUPE_SHARDING_ANSWER_BEFORE_BACKUP": "true",
		}},
	} {
		t.Run(title, func(t *testing.T) {
			for name, value := range c.env {
				t.Setenv(name, value)
			}
			// A daemon has no section of Troupe's, so the program gives it one.
			var s struct {
				troupe.Settings
				Crawlers sharding.DaemonConfig[Change]
			}
			options := troupe.Options{Settings: &s, Args: anywhere("-config", fileWith(t, c.file))}
			err := troupe.Run(t.Context(), "bank", options, func(n *troupe.Node) error {
				require.NoError(t, register(n))
				require.NoError(t, errOf(troupe.Sharded(n, "purse", newPurse)))
				s.Crawlers.Name, s.Crawlers.Count = "crawler", 2
				s.Crawlers.New = func(sharding.Worker) actor.Receiver[Change] { return &purse{} }
				require.NoError(t, errOf(sharding.StartDaemon(n.Cluster(), s.Crawlers)))
				regions := component.All[sharding.Region](n.System())
				require.Len(t, regions, 2)
				for _, r := range regions {
					got := r.Config()
					require.Equal(t, []any{1, 3 * time.Second, true}, []any{got.Backups, got.BackupEvery, got.AnswerBeforeBackup}, r.Name())
				}
				return errSeen
			})
			require.ErrorIs(t, err, errSeen)
		})
	}
}

func TestBackupsFromTheFileSurviveACrashInTheSimulator(t *testing.T) {
	settings := settingsFrom(t, "entityTypes: {purse: {backups: 1}}")
	simtest.Run(t, 2, func(w *simtest.World) {
		purses := map[*troupe.Node]*troupe.Entities[Change]{}
		service := troupetest.Simulate(w, func(n *troupe.Node) (err error) {
			require.NoError(w.T(), register(n))
			purses[n], err = troupe.Sharded(n, "purse", newPurse)
			return err
		}, troupetest.Config{Settings: settings})
		nodes := service.Fleet(3)
		w.Until("all are up", time.Minute, w.AllUp(nodes...))
		on := func(node *simtest.Node) *troupe.Entities[Change] { return purses[service.Node(node)] }
		deposit := func(through *simtest.Node) (account Account) {
			var err error
			through.Do(func() { account, err = actor.Ask(context.Background(), on(through).Ref("ada"), Change{By: 5}) })
			require.NoError(w.T(), err)
			return account
		}
		require.Equal(w.T(), 5, deposit(nodes[0]).Balance)
		host, other := nodes[0], nodes[1]
		for _, node := range nodes[1:] {
			if len(on(node).Shards()) > 0 {
				host, other = node, nodes[0]
			}
		}
		w.Until("the shard has a copy", time.Minute, simtest.That(func() bool { return on(host).Shards()[0].Backup.Status == sharding.BackupHeld }))
		w.Crash(host)
		w.Until("the shard has a new host", time.Minute, simtest.That(func() bool {
			for _, node := range nodes {
				if node != host && len(on(node).Shards()) > 0 {
					return true
				}
			}
			return false
		}))
		require.Equal(w.T(), 10, deposit(other).Balance)
	})
}

func TestBackupsWorkOnTheSingleNodeOfAUnitTest(t *testing.T) {
	// The general section mustn't reach the daemon that delivers the reminders, which has no warm state.
	settings := settingsFrom(t, "sharding: {backups: 1}\nentityTypes: {account: {backups: 0}}")
	synctest.Test(t, func(t *testing.T) {
		var purses *troupe.Entities[Change]
		troupetest.Start(t, func(n *troupe.Node) (err error) {
			require.NoError(t, register(n))
			require.NoError(t, errOf(troupe.EventSourced(n, "account", Accounts{})))
			require.NoError(t, errOf(troupe.Reminders(n, "purse", func(reminder.Delivery) Change { return Change{} })))
			purses, err = troupe.Sharded(n, "purse", newPurse)
			return err
		}, troupetest.Config{Settings: settings})
		account, err := actor.Ask(t.Context(), purses.Ref("ada"), Change{By: 5})
		require.NoError(t, err)
		require.Equal(t, 5, account.Balance)
		require.Equal(t, sharding.BackupNoOtherHost, purses.Shards()[0].Backup.Status)
	})
}

func TestBackupsFromTheFileAreRefusedForPersistentEntities(t *testing.T) {
	accounts := func(c sharding.Config[Command]) func(*troupe.Node) error {
		return func(n *troupe.Node) error {
			return errOf(troupe.EventSourced(n, "account", Accounts{}, troupe.EntityConfig[Account, Command]{Sharding: c}))
		}
	}
	steps := []saga.Step[Account]{saga.Sleep[Account]("wait", time.Hour)}
	for title, c := range map[string]struct {
		name  string
		start func(*troupe.Node) error
	}{
		"EventSourced":       {"account", accounts(sharding.Config[Command]{})},
		"on a proxy":         {"account", accounts(sharding.Config[Command]{ProxyOnly: true})},
		"without their role": {"account", accounts(sharding.Config[Command]{Role: "other"})},
		"DurableState":       {"balance", func(n *troupe.Node) error { return errOf(troupe.DurableState(n, "balance", balances{})) }},
		"Saga":               {"saga-bonus", func(n *troupe.Node) error { return errOf(troupe.Saga(n, "bonus", steps)) }},
		"Limit":              {"limit-model", func(n *troupe.Node) error { return errOf(troupe.Limit(n, "model", saga.LimitConfig{Total: 1})) }},
		"Sharded": {"account", func(n *troupe.Node) error {
			return errOf(troupe.Sharded(n, "account", func(e *troupe.Entity) actor.Receiver[Command] {
				return persistence.New[Account, Command](Accounts{}, persistence.Config[Account]{ID: e.ID(), Journal: n.Backend().Store})
			}))
		}},
	} {
		t.Run(title, func(t *testing.T) {
			for _, file := range []string{"sharding: {backups: 1}", "entityTypes: {" + c.name + ": {backups: 1}}"} {
				backend := troupe.Backend{Store: persistence.NewMemory(), Reminders: &reminder.Memory{}}
				_, err := attach(t, backend, settingsFrom(t, file), func(n *troupe.Node) error {
					require.NoError(t, register(n))
					return c.start(n)
				})
				require.ErrorContains(t, err, "Backups: the entities are persistent, and recover from their journal", file)
				require.ErrorContains(t, err, c.name, file)
			}
		})
	}
}
