package bank_test

// The drill moves money between remembered, event-sourced accounts while it kills the processes that
// host them. Then it checks that nothing was lost or counted twice. Read account_test.go, node_test.go
// and tellers_test.go first.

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

const betweenKills = 1000 // number of transfers between two kills

func TestMain(m *testing.M) {
	multinode.Main(pgtest.Tests{M: m}, func() { log.Fatal(runProcess(os.Args[1], os.Args[2:])) })
}

// The test binary can run as these programs. The comments show their arguments.
const (
	programKeeper       = "keeper"        // SEED DATA
	programSecureKeeper = "secure-keeper" // SETTINGS, see secureSettings
	programProxy        = "proxy"         // LISTEN TARGET
	programSeed         = "seed"          // HOST ADMIN DATA
	programPair         = "pair"          // PULSES FLAGS...
)

func runProcess(program string, args []string) error {
	switch program {
	case programKeeper:
		return keep(cluster.Config{Seeds: args[:1]}, args[1], func(*node) {})
	case programSecureKeeper:
		return keepSecurely(args[0])
	case programSeed:
		return runSeed(args[0], args[1], args[2])
	case programPair:
		runPairNode(args[0], args[1:])
	case programProxy:
		return proxy(args[0], args[1])
	}
	return fmt.Errorf("there is no program %q", program)
}

// keep hosts accounts until this node is out of the cluster. It calls beside in a goroutine.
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
	n, err := open(c, s, slog.Default())
	if err != nil {
		return err
	}
	go beside(n)
	<-n.Done()
	return errors.Join(n.Err(), n.Stop())
}

func TestKillsOnSQLite(t *testing.T) {
	if *kills == 0 {
		t.Skip("run it with -drill.kills")
	}
	runDrill(t, filepath.Join(t.TempDir(), "accounts.db"))
}

func TestKillsOnPostgreSQL(t *testing.T) { runDrill(t, pgtest.Database(t)) }

func runDrill(t *testing.T, data string) {
	front, err := open(cluster.Config{}, nil, testkit.Slog(t))
	require.NoError(t, err)
	defer func() { require.NoError(t, front.Stop()) }() // stop before the keepers do
	keepers := drill.StartHosts(t, front.Cluster, patience, multinode.Self(programKeeper, front.Self().Addr, data))
	staff := newTellers(front.Accounts, 100, 0)
	staff.popular = staff.ids[:4]
	staff.workDuring(t, 32, func() {
		keepers.KillRepeatedly(front.Cluster, *kills, func() {
			keepers.AwaitAnswers(&staff.transfers, betweenKills)
			staff.awaitSharing(t)
		})
	})
}
