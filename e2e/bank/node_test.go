package bank_test

import (
	"log/slog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/e2e/internal/account"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// store is where accounts are stored.
type store interface {
	persistence.Journal
	persistence.SnapshotStore
}

// node is a node of the bank.
type node struct{ account.Node[Command] }

// open starts a node. Without a store, the node hosts no accounts, but can reach those on other nodes.
func open(c cluster.Config, s store, log *slog.Logger) (n *node, err error) {
	n = &node{}
	var accounts sharding.Config[Command]
	if s != nil {
		c.Roles = []string{account.Role}
		// Accounts with open payments must start again by themselves after a crash.
		accounts.Remember = remember.New(s)
		accounts.New = func(e *sharding.Entity) actor.Receiver[Command] {
			behaviour := Account{id: e.ID(), at: func(id string) actor.Ref[Command] { return n.Accounts.Ref(id) }}
			return persistence.New(behaviour, persistence.Config[State]{
				ID: "account/" + e.ID(), Journal: s, Epoch: e.Epoch(), Snapshots: s, SnapshotEvery: 100, CommandsPerAppend: 16,
			})
		}
	}
	n.Node, err = account.Start(c, log, register, accounts)
	return n, err
}
