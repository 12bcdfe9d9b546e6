package scaling_test

import (
	"context"
	"log/slog"
	"os/signal"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/e2e/internal/account"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/sharding"
)

// Each write first needs one of its host's slots, so a host has the same capacity on every machine.
const (
	slots        = 2
	slotTime     = 40 * time.Millisecond
	hostCapacity = float64(slots*time.Second) / float64(slotTime)
)

// slowAccount is an account that occupies a slot before each write.
type slowAccount struct {
	account.Account
	slots chan struct{}
}

func (a slowAccount) Decide(s account.State, c account.Command) account.Effect {
	if _, ok := c.(account.Write); ok {
		a.slots <- struct{}{}
		time.Sleep(slotTime)
		<-a.slots
	}
	return a.Account.Decide(s, c)
}

// open starts a node. Only a host needs a journal.
func open(cfg cluster.Config, journal persistence.Journal, log *slog.Logger) (account.Node[account.Command], error) {
	behaviour := slowAccount{account.Account{KeepKeys: true}, make(chan struct{}, slots)}
	return account.Start(cfg, log, account.Register, sharding.Config[account.Command]{
		New: func(e *sharding.Entity) actor.Receiver[account.Command] {
			return persistence.New(behaviour, persistence.Config[account.State]{ID: "account/" + e.ID(), Journal: journal, Epoch: e.Epoch()})
		},
	})
}

// host runs a host until it gets SIGTERM.
func host(seed, database, version string) error {
	stopped, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	journal, err := postgres.Open(stopped, database, postgres.Config{})
	if err != nil {
		return err
	}
	n, err := open(cluster.Config{Seeds: []string{seed}, Roles: []string{account.Role}, AppVersion: version}, journal, slog.Default())
	if err != nil {
		return err
	}
	select {
	case <-n.Done():
		return n.Err()
	case <-stopped.Done():
		return n.Stop()
	}
}
