package main

import (
	"crypto/rand"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var fromBaseline = flag.Bool("baseline", false, "update clusters from the newest release to the working tree, and back; needs the git history")

const (
	patience = 2 * time.Minute // limits each wait
	size     = 3
)

// stage is the program and the settings that a rolling update gives to every node.
type stage struct {
	path, version string
	args, env     []string
	// readable is set if the stage doesn't encrypt its traffic with nodes of the same stage.
	readable bool
}

func (s stage) with(args ...string) stage {
	s.args = slices.Concat(s.args, args)
	return s
}

// Each cluster begins with its first stage, and is then updated to each further stage, node by node.
// After every replacement, all nodes must be members and answer each other.
func TestAClusterIsUpdatedAndRolledBackWithEachKindOfCredential(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	released := stage{path: baseline.Released(t).BuildCopy(t, "1.0.0"), version: "1.0.0"}
	working := stage{path: baseline.Working(t).Build(t, "e2e/upgrade/credentials", "2.0.0"), version: "2.0.0"}
	secret, secretFile, keys := credentials(t)
	run := func(name, host string, tapped bool, stages ...stage) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := deploy(t, host, tapped, stages[0])
			for _, next := range stages[1:] {
				d.update(next)
			}
		})
	}

	old, current := released, working
	old.env, current.env = []string{"CLUSTER_SECRET=" + secret}, []string{"CLUSTER_SECRET=" + secret}
	run("a secret in the environment", "127.0.0.1", true, old, current, old)

	flagged, current := released.with("-secret", secretFile, "-plaintext"), working.with("-secret", secretFile)
	kept := current.with("-plaintext")
	flagged.readable, kept.readable = true, true
	run("a secret, and plaintext is removed later", "127.0.0.1", true, flagged, kept, current, flagged)

	run("TLS", "127.0.0.1", true, released.with("-tls", keys), working.with("-tls", keys), released.with("-tls", keys))
	all := []string{"-tls", keys, "-secret", secretFile, "-plaintext"}
	run("TLS, a secret and plaintext", "127.0.0.1", true, released.with(all...), working.with(all...), released.with(all...))

	// These nodes have no taps, so that each checks the user of the other node's own socket.
	run("loopback", "127.0.0.1", false, released, working, released)
	run("loopback with IPv6", "::1", false, released, working, released)
}

// credentials returns a secret, a file that contains it, and a value for the flag -tls.
func credentials(t *testing.T) (secret, secretFile, keys string) {
	secret, secretFile = rand.Text()+rand.Text(), filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(secretFile, []byte(secret), 0o600))
	authority, dir := testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	require.NoError(t, dir.Show(authority.Issue()))
	require.NoError(t, dir.Trust(authority))
	certificate, key, authorities := dir.Files()
	return secret, secretFile, certificate + "," + key + "," + authorities
}

// node is a series of processes at one address.
type node struct {
	*multinode.Process
	stage                  stage
	listen, addr, endpoint string
}

type deployment struct {
	t     *testing.T
	kit   *multinode.Cluster
	tap   *tap // nil if the nodes connect directly
	nodes []*node
	addrs []string
}

func deploy(t *testing.T, host string, tapped bool, first stage) *deployment {
	probe, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Skip("this machine lacks the address:", err)
	}
	require.NoError(t, probe.Close())
	d := &deployment{t: t, kit: multinode.New(t, multinode.Config{Timeout: patience})}
	if tapped {
		d.tap = &tap{}
	}
	for range size {
		_, port, _ := net.SplitHostPort(d.kit.FreeAddr())
		n := &node{listen: net.JoinHostPort(host, port), endpoint: d.kit.FreeAddr()}
		n.addr = n.listen
		if tapped {
			n.addr = d.tap.before(t, n.listen)
		}
		d.nodes, d.addrs = append(d.nodes, n), append(d.addrs, n.addr)
	}
	// The first process is its own only seed. A tap accepts connections even before its node runs, and
	// no seed forms a cluster while another one may be alive.
	d.start(0, first, d.addrs[:1], "100ms")
	await[[]string](d, d.nodes[0], "/up", nil, nil)
	for i := 1; i < size; i++ {
		d.start(i, first, d.addrs, "1h")
	}
	d.check()
	return d
}

func (d *deployment) start(i int, s stage, seeds []string, seedTimeout string) {
	n := d.nodes[i]
	n.stage = s
	n.Process = d.kit.Start(fmt.Sprint("node-", i), multinode.Program{
		Path: s.path,
		Args: s.with("-listen", n.listen, "-advertise", n.addr, "-seeds", strings.Join(seeds, ","), "-http", n.endpoint, "-management", "none").args,
		// No node crashes in this test, so a pause of a busy machine must not count as a crash.
		Env: append([]string{"TROUPE_CLUSTER_HEARTBEAT_ACCEPTABLE_PAUSE=30s", "TROUPE_CLUSTER_MEMBERSHIP_SEED_TIMEOUT=" + seedTimeout}, s.env...),
	})
}

func (d *deployment) update(next stage) {
	for i, n := range slices.Backward(d.nodes) {
		require.NotContains(d.t, n.Output(), "bad input")
		require.Zero(d.t, n.Stop(syscall.SIGTERM), "the exit code of node %d", i)
		d.start(i, next, d.addrs, "1h")
		d.check()
	}
}

// check waits until all nodes are Up, and then sends a message from each node to each other one.
func (d *deployment) check() {
	for _, n := range d.nodes {
		await(d, n, "/up", nil, func(up []string) bool { return len(up) == size })
	}
	for i, from := range d.nodes {
		for j, to := range d.nodes {
			if i == j {
				continue
			}
			text := rand.Text()
			require.Equal(d.t, to.stage.version+" "+text, await[string](d, from, "/call", Call{to.addr, text}, nil))
			if d.tap != nil {
				a, b := from.stage, to.stage
				require.Equal(d.t, a.readable && b.readable, d.tap.hasSeen(text), "whether a message from %s %v to %s %v is readable", a.version, a.args, b.version, b.args)
			}
		}
	}
}

// await calls [baseline.Await] for a path of the current process of n.
func await[Out any](d *deployment, n *node, path string, in any, holds func(Out) bool) Out {
	d.t.Helper()
	return baseline.Await(d.t, n.Process, patience, "http://"+n.endpoint+path, in, holds)
}
