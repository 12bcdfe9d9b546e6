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
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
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
	multinode.Main(pgtest.Tests{M: m}, func() { log.Fatal(runProcess(os.Args[1], os.Args[2:])) })
}

// The programs that the test binary stands in for.
const (
	programKeeper       = "keeper"        // SEED DATA
	programSecureKeeper = "secure-keeper" // SETTINGS, see secureSettings
	programProxy        = "proxy"         // LISTEN TARGET
)

func runProcess(program string, args []string) error {
	switch program {
	case programKeeper:
		return keep(cluster.Config{Listen: "127.0.0.1:0", Seeds: args[:1]}, args[1], func(*node) {})
	case programSecureKeeper:
		return keepSecurely(args[0])
	case programProxy:
		return proxy(args[0], args[1])
	}
	return fmt.Errorf("there is no program %q", program)
}

// keep keeps accounts until this node is out of the cluster. It calls beside in a goroutine.
func keep(c cluster.Config, data string, beside func(*node)) (err error) {
	var s store
	if strings.Contains(data, "://") {
		s, err = postgres.Open(context.Background(), data, postgres.Config{})
	} else {
		s, err = sqlite.Open(data, sqlite.Config{})
	}
	if err != nil {
		return err
	}
	c.Roles = []string{roleAccounts}
	n, err := open(c, s, slog.Default())
	if err != nil {
		return err
	}
	go beside(n)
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
		Program: func(string) multinode.Program { return multinode.Self(programKeeper, front.cl.Self().Addr, data) },
	}}
	for _, keeper := range []string{"a", "b", "c"} {
		b.Start(keeper)
	}
	defer func() { require.NoError(t, front.sys.Stop(context.Background())) }() // while the keepers run
	b.complete()

	staff := newTellers(front.accounts, 100, 0)
	transfer := func() { b.awaitTransfers(staff, betweenKills) }
	kill := drill.Fault{Name: "kill", Times: *kills, Inject: func(e *drill.Episode) func() {
		b.Kit.Kill(e.Victim)
		return b.complete
	}}
	b.underLoad(staff, 8, func() {
		drill.Schedule{Nodes: b.ByAge(), Faults: []drill.Fault{kill}, Before: transfer}.Run(t)
		transfer()
	})
}

// underLoad has a number of tellers work while faults runs, and then audits the accounts.
func (b bank) underLoad(staff *tellers, number int, faults func()) {
	working, stop := context.WithCancel(b.T.Context())
	defer stop()
	done := make(chan error, 1)
	go func() { done <- staff.work(working, number) }()
	faults()
	stop()
	require.NoError(b.T, <-done)
	sum, err := staff.audit()
	require.NoError(b.T, err)
	require.Zero(b.T, sum)
	b.T.Logf("%d transfers: each account has what it should", staff.transfers.Load())
}

func (b bank) awaitTransfers(staff *tellers, more int64) {
	want := staff.transfers.Load() + more
	b.Await("more transfers are answered", func() bool { return staff.transfers.Load() >= want })
}

func (b bank) complete() { b.CompleteCluster(b.front.cl) }
