package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	goruntime "runtime"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	runtime "github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/internal/testing/ports"
	"github.com/troupe-go/troupe/testkit/multinode"
)

// shine starts a lighthouse in its own process. It returns the lighthouse's address, and a function
// that interrupts it and waits until it has left.
func shine(t *testing.T, args ...string) (addr string, stop func()) {
	t.Helper()
	quiet := filepath.Join(t.TempDir(), "sea.yaml")
	require.NoError(t, os.WriteFile(quiet, []byte("system: {logLevels: {/: warn}}\ncluster: {name: sea}\n"), 0o600))
	light := multinode.New(t, multinode.Config{}).Start("lighthouse", multinode.Program{
		Path: os.Args[0], Args: append([]string{"lighthouse", "-config", quiet, "-management", "127.0.0.1:0"}, args...), Env: []string{asProgram + "=1"},
	})
	line := light.Line(".*")
	found := regexp.MustCompile(`^lighthouse of cluster sea at (\S+)$`).FindStringSubmatch(line)
	require.NotNil(t, found, line)
	return found[1], func() { require.Zero(t, light.Stop(os.Interrupt), "it has left, so the exit code is 0") }
}

// Two nodes find each other through a lighthouse. It leaves when it is interrupted, and joins them
// again when it is restarted at its address.
func TestNodesJoinThroughALighthouseThatCanLeaveAndRejoin(t *testing.T) {
	addr, stop := shine(t, "-listen", "127.0.0.1:0")
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	var ships []*cluster.Cluster
	for range 2 {
		sys, err := runtime.NewSystem("sea", runtime.Config{Logger: zerolog.Nop()})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(ctx)) }()
		cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0", Seeds: []string{addr}})
		require.NoError(t, err)
		ships = append(ships, cl)
	}
	members := func(n int) {
		for range ships[0].Events(ctx) {
			if v := ships[0].State(); len(v.ByAge("")) == n && len(v.Members()) == n {
				break
			}
		}
		require.NoError(t, ctx.Err())
	}
	members(3)
	leader, ok := ships[1].RoleLeader("lighthouse")
	require.True(t, ok)
	require.Equal(t, addr, leader.Addr)
	stop()
	members(2)
	_, stop = shine(t, "-listen", addr, "-seeds", addr+","+ships[0].Self().Addr)
	members(3)
	stop()
}

// A lighthouse without seeds forms a cluster by bootstrap, and answers a node that looks for it.
func TestALighthouseFormsAClusterByBootstrap(t *testing.T) {
	point, file := ports.ForTest(t), filepath.Join(t.TempDir(), "sea.yaml")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `{system: {logLevels: {/: warn}}, cluster: {name: sea, bootstrap: {
		required: 1, discovery: {static: [%q]}, stableMargin: 1s, lookupEvery: 200ms, lookupTimeout: 500ms, probeEvery: 200ms, probeTimeout: 200ms}}}`, point), 0o600))
	addr, stop := shine(t, "-config", file, "-listen", "127.0.0.1:0", "-management", point)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	sys, err := runtime.NewSystem("sea", runtime.Config{Logger: zerolog.Nop()})
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(ctx)) }()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0", Bootstrap: bootstrap.Config{Discovery: bootstrap.Static{point}, Listen: "127.0.0.1:0"}})
	require.NoError(t, err)
	oldest, _ := cl.State().Oldest("")
	require.Equal(t, addr, oldest.Addr)
	stop()
}

func TestALighthouseThatCantStartExplainsWhy(t *testing.T) {
	for line, want := range map[string]string{
		"troupe lighthouse -secret not-there":              "-secret: ",
		"troupe lighthouse -config not-there":              "read configuration: ",
		"troupe lighthouse -seeds nowhere":                 "nowhere",
		"troupe lighthouse -listen 10.0.0.1:9x":            "10.0.0.1:9x",
		"troupe lighthouse -listen 127.0.0.1:0 -token dev": "-token has 3 bytes",
	} {
		got := enter(handlers{}, line)
		require.Contains(t, got, want)
		require.Contains(t, got, "exit status 1\n")
	}
}

// All monitors of a member must report its death, and a lighthouse is one of them.
func TestALighthouseHasProofOfDeathLikeAService(t *testing.T) {
	for variable, want := range map[string]bool{"": goruntime.GOOS == "linux", "false": false} {
		t.Setenv("TROUPE_CLUSTER_PROOF_OF_DEATH", variable)
		runner, err := new(call).lighthouse()
		require.NoError(t, err)
		require.Equal(t, want, runner.Cluster.ProofOfDeath)
	}
}
