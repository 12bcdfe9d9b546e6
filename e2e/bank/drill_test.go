package bank_test

// The drill moves money between remembered, event-sourced accounts while it kills the processes that keep them. Then it checks
// that nothing was lost or counted twice. Read account, node and tellers first.

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var kills = flag.Int("drill.kills", 0, "how many processes are killed on each store; each kill takes some fifteen seconds")

const betweenKills = 1000 // transfers

func TestMain(m *testing.M) {
	multinode.Main(pgtest.Tests{M: m}, func() { log.Fatal(keep(os.Args[1], os.Args[2])) })
}

// keep keeps accounts until this node is out of the cluster.
func keep(seed, data string) (err error) {
	var s store
	if strings.Contains(data, "://") {
		s, err = postgres.Open(context.Background(), data, postgres.Config{})
	} else {
		s, err = sqlite.Open(data, sqlite.Config{})
	}
	if err != nil {
		return err
	}
	n, err := open(cluster.Config{Listen: "127.0.0.1:0", Seeds: []string{seed}, Roles: []string{roleAccounts}}, s, slog.Default())
	if err != nil {
		return err
	}
	<-n.cl.Done()
	return errors.Join(n.cl.Err(), n.sys.Stop(context.Background()))
}

func TestKillsOnSQLite(t *testing.T) {
	if *kills == 0 {
		t.Skip("run it with -drill.kills")
	}
	runDrill(t, filepath.Join(t.TempDir(), "accounts.db"))
}

func TestKillsOnPostgreSQL(t *testing.T) { runDrill(t, pgtest.Database(t)) }

// bank is the test's own node, which has no accounts, and the processes that keep the accounts.
type bank struct {
	*drill.Supervisor
	front *node
}

func runDrill(t *testing.T, data string) {
	front, err := open(cluster.Config{Listen: "127.0.0.1:0"}, nil, testkit.Slog(t))
	require.NoError(t, err)
	b := bank{front: front, Supervisor: &drill.Supervisor{
		T: t, Kit: multinode.New(t, multinode.Config{}), Patience: patience, Poll: 10 * time.Millisecond,
		Program: func(string) multinode.Program { return multinode.Self(front.cl.Self().Addr, data) },
	}}
	for _, keeper := range []string{"a", "b", "c"} {
		b.Start(keeper)
	}
	defer func() { require.NoError(t, front.sys.Stop(context.Background())) }() // while the keepers run
	b.complete()

	staff := newTellers(front.accounts, 100, 0)
	working, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan error, 1)
	go func() { done <- staff.work(working, 8) }()
	transfer := func() {
		want := staff.transfers.Load() + betweenKills
		b.Await("more transfers are answered", func() bool { return staff.transfers.Load() >= want })
	}
	kill := drill.Fault{Name: "kill", Times: *kills, Inject: func(e *drill.Episode) func() {
		b.Kit.Kill(e.Victim)
		return b.complete
	}}
	drill.Schedule{Nodes: b.ByAge(), Faults: []drill.Fault{kill}, Before: transfer}.Run(t)
	transfer()
	stop()
	require.NoError(t, <-done)
	sum, err := staff.audit()
	require.NoError(t, err)
	require.Zero(t, sum)
	t.Logf("%d transfers: each account has what it should", staff.transfers.Load())
}

// complete waits until the cluster consists of the running processes, and only then starts the missing processes. Otherwise the next
// kill could cost the cluster its majority.
func (b bank) complete() {
	drill.Until(b.T, patience, "the cluster is complete", func() error {
		running, members := slices.DeleteFunc(b.ByAge(), b.HasEnded), b.front.cl.Members()
		agrees := len(members) == len(running)+1 && len(b.front.cl.Unreachable()) == 0 &&
			!slices.ContainsFunc(members, func(m membership.Member) bool { return m.Status != membership.Up })
		if agrees {
			b.RestartEnded()
		}
		return drill.Unless(agrees && len(running) == len(b.ByAge()), fmt.Sprint(members))
	})
}
