package bank_test

import (
	"context"
	"errors"
	"log/slog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// roleAccounts is the role of the nodes that have accounts.
const roleAccounts = "accounts"

// store is where accounts are stored.
type store interface {
	persistence.Journal
	persistence.SnapshotStore
}

// node is a node of the bank.
type node struct {
	sys      *actor.System
	cl       *cluster.Cluster
	accounts *sharding.Sharding[Command]
}

// open starts a node. Without a store it has no accounts, but reaches those of the others.
func open(c cluster.Config, s store, log *slog.Logger) (*node, error) {
	registry := codec.NewRegistry()
	if err := register(registry); err != nil {
		return nil, err
	}
	sys, err := actor.NewSystem("bank", actor.Config{Registry: registry, Logger: log})
	if err != nil {
		return nil, err
	}
	n := &node{sys: sys}
	if n.cl, err = cluster.Open(sys, c); err == nil {
		n.accounts, err = sharding.Start(n.cl, n.sharding(s))
	}
	if err != nil {
		return nil, errors.Join(err, sys.Stop(context.Background()))
	}
	return n, nil
}

func (n *node) sharding(s store) sharding.Config[Command] {
	c := sharding.Config[Command]{Name: "account", Role: roleAccounts, ProxyOnly: s == nil}
	if s == nil {
		return c
	}
	// Accounts with open payments must start again by themselves after a crash.
	c.Remember = remember.New(s)
	c.New = func(e *sharding.Entity) actor.Receiver[Command] {
		account := Account{id: e.ID(), at: func(id string) actor.Ref[Command] { return n.accounts.Ref(id) }}
		return persistence.New(account, persistence.Config[State]{
			ID: "account/" + e.ID(), Journal: s, Epoch: e.Epoch(), Snapshots: s, SnapshotEvery: 100,
		})
	}
	return c
}
