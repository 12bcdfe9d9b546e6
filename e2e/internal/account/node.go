package account

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/sharding"
)

// Role is the role of the nodes that host accounts.
const Role = "accounts"

// Open starts an actor system and a cluster member, which by default listens on a free loopback
// port.
func Open(c cluster.Config, log *slog.Logger, messages ...codec.Registration) (*cluster.Cluster, error) {
	registry := codec.NewRegistry()
	if err := codec.RegisterAll(registry, messages...); err != nil {
		return nil, err
	}
	sys, err := actor.NewSystem("bank", actor.Config{Registry: registry, Logger: log})
	if err != nil {
		return nil, err
	}
	c.Listen = cmp.Or(c.Listen, "127.0.0.1:0")
	cl, err := cluster.Open(sys, c)
	if err != nil {
		return nil, errors.Join(err, sys.Stop(context.Background()))
	}
	return cl, nil
}

// Node is a cluster member with sharded accounts that accept commands of type C.
type Node[C any] struct {
	*cluster.Cluster
	Accounts *sharding.Sharding[C]
}

// Start is like [Open], but also starts sharding. A node without [Role] hosts no accounts, and only
// sends to those on other nodes.
func Start[C any](c cluster.Config, log *slog.Logger, messages codec.Registration, accounts sharding.Config[C]) (n Node[C], err error) {
	if n.Cluster, err = Open(c, log, messages); err != nil {
		return n, err
	}
	accounts.Name, accounts.Role, accounts.ProxyOnly = "account", Role, !slices.Contains(c.Roles, Role)
	if n.Accounts, err = sharding.Start(n.Cluster, accounts); err != nil {
		return n, errors.Join(err, n.Stop())
	}
	return n, nil
}

// Stop stops the node's actor system.
func (n Node[C]) Stop() error { return n.System().Stop(context.Background()) }
