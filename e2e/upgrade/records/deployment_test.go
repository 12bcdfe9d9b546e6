package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var fromBaseline = flag.Bool("baseline", false, "run the newest release and the working tree on the same databases; needs the git history")

func TestMain(m *testing.M) {
	flag.Parse()
	if *fromBaseline {
		os.Exit(pgtest.Tests{M: m}.Run())
	}
	os.Exit(m.Run())
}

const patience = 2 * time.Minute // limits each wait

// builds holds the paths of the executables.
type builds struct{ released, working string }

// The scenarios are subtests, so that they share the two builds.
func TestRecords(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	b := builds{baseline.Released(t).BuildCopy(t, ""), baseline.Working(t).Build(t, "e2e/upgrade/records", "")}
	for name, scenario := range map[string]func(*testing.T, builds){
		"rolling update on SQLite":       func(t *testing.T, b builds) { updateAndRollBack(t, b, sqliteFile(t)) },
		"rolling update on PostgreSQL":   func(t *testing.T, b builds) { updateAndRollBack(t, b, pgtest.Database(t)) },
		"restored backups of SQLite":     func(t *testing.T, b builds) { restoreBackups(t, b, sqliteFile(t), backUpSQLite) },
		"restored backups of PostgreSQL": func(t *testing.T, b builds) { restoreBackups(t, b, pgtest.Database(t), backUpPostgres) },
		"two editions start at once":     startAtOnce,
		"a user who may only select":     func(t *testing.T, b builds) { readWithoutWriting(t, b, asSelectingUser, isReady) },
		// With every release, such a node stops being ready once it has noticed that the server takes no writes.
		"transactions that are read-only": func(t *testing.T, b builds) { readWithoutWriting(t, b, withReadOnlyTransactions, isUp) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(t, b)
		})
	}
}

func sqliteFile(t *testing.T) string { return filepath.Join(t.TempDir(), "carts.db") }

// program is an edition of the service, built with one version of Troupe.
type program struct{ path, edition string }

// deployment is a cluster on one database.
type deployment struct {
	t                        *testing.T
	kit                      *multinode.Cluster
	data                     string
	owner                    string
	roles, listen, endpoints []string // of each node
	processes                []*multinode.Process
}

// newDeployment prepares a cluster with a node for each of the roles. It starts no process.
func newDeployment(t *testing.T, data string, roles ...string) *deployment {
	d := &deployment{t: t, kit: multinode.New(t, multinode.Config{Timeout: patience}), data: data, owner: "carts", roles: roles}
	d.processes = make([]*multinode.Process, len(roles))
	for range roles {
		d.listen, d.endpoints = append(d.listen, d.kit.FreeAddr()), append(d.endpoints, d.kit.FreeAddr())
	}
	return d
}

// start starts a node, and doesn't wait for it. A short seedTimeout lets the first seed form the cluster.
func (d *deployment) start(node int, p program, seedTimeout string) {
	d.processes[node] = d.kit.Start(fmt.Sprint("node-", node), multinode.Program{
		Path: p.path,
		Args: []string{
			"-listen", d.listen[node], "-seeds", strings.Join(d.listen, ","), "-http", d.endpoints[node], "-management", "none",
			"-data", d.data, "-edition", p.edition,
		},
		Env: []string{
			"TROUPE_CLUSTER_ROLES=" + d.roles[node], "TROUPE_STORE_OWNER=" + d.owner, "TROUPE_CLUSTER_MEMBERSHIP_SEED_TIMEOUT=" + seedTimeout,
			"TROUPE_CLUSTER_HEARTBEAT_ACCEPTABLE_PAUSE=30s", // no node crashes, so a pause of a busy machine must not count as a crash
		},
	})
}

// startAll starts all nodes at once, with the programs in turn, and waits until they are ready.
func (d *deployment) startAll(programs ...program) {
	d.t.Helper()
	for node := range d.processes {
		d.start(node, programs[node%len(programs)], "100ms")
	}
	d.awaitReady()
}

func isUp(s Status) bool    { return s.Up > 0 }
func isReady(s Status) bool { return s.NotReady == "" }

func (d *deployment) awaitReady() {
	d.t.Helper()
	for node := range d.processes {
		await(d, node, "/status", nil, func(s Status) bool { return s.Up == len(d.processes) && isReady(s) })
	}
}

func (d *deployment) stop(node int) {
	d.t.Helper()
	require.Zero(d.t, d.processes[node].Stop(syscall.SIGTERM), "the exit code of node %d", node)
}

// await calls [baseline.Await] for a path of a node's current process.
func await[Out any](d *deployment, node int, path string, in any, holds func(Out) bool) Out {
	d.t.Helper()
	return baseline.Await(d.t, d.processes[node], patience, "http://"+d.endpoints[node]+path, in, holds)
}

// try sends a change to a cart, and returns its error, or an empty string.
func (d *deployment) try(id string, c Change) string {
	d.t.Helper()
	return await[string](d, 0, "/change/"+id, c, nil)
}

func (d *deployment) change(id string, c Change) {
	d.t.Helper()
	require.Empty(d.t, d.try(id, c), "cart %s", id)
}

func (d *deployment) read(id string) View {
	d.t.Helper()
	return await[View](d, 0, "/read/"+id, nil, nil)
}

// requireRenameRefused starts the edition that renames a field, and requires that it ends with the right error.
func requireRenameRefused(t *testing.T, b builds, data string) {
	t.Helper()
	d := newDeployment(t, data, hostRole, hostRole) // it waits for a second seed, and so never disturbs a running cluster
	// On a busy machine, the journal may answer too late for the comparison at the start. So try again.
	testkit.Eventually(t, patience, func() error {
		d.start(0, program{b.working, renamed}, "1h")
		if result := d.processes[0].Line("^carts declared: (.*)"); !strings.Contains(result, "has lost the field Items and gained Articles") {
			d.processes[0].Kill()
			d.processes[0].Wait()
			return fmt.Errorf("the declaration of the carts returns %s", result)
		}
		return nil
	})
	require.NotZero(t, d.processes[0].Wait(), "the exit code")
}
