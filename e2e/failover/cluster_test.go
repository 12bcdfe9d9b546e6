//go:build linux

// Package failover_test runs the README's first program on real processes, with default settings.
// It checks that a killed node is replaced within a second without the loss of a total, and that the
// exit of a transparent proxy isn't mistaken for the exit of a node.
package failover_test

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/testing/netns"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var enabled = flag.Bool("failover", false, "run the tests of failover; those with a network need root, ip, nft, haproxy and the git history")

const (
	// patience limits each wait. It is long enough that only a stuck cluster exceeds it, not a slow machine.
	patience = 2 * time.Minute
	secret   = "CLUSTER_SECRET=the-shared-secret-of-the-nodes-in-this-test"
	token    = "the-token-of-the-management-api-in-this-test"
	// players is the number of entities, which is enough for every node to host some.
	players = 40
	// askEvery is the interval at which a player is asked until it answers.
	askEvery = 50 * time.Millisecond
)

// The positions of the nodes in a cluster. The nodes join in this order, and all but web have the
// role compute.
const (
	oldest = iota
	web
	middle
	youngest
	size
)

func skipUnlessEnabled(t *testing.T) {
	if !*enabled {
		t.Skip("it starts real processes; run it with -failover")
	}
}

var programBlock = regexp.MustCompile("(?s)<!-- file main.go -->\n```go\n(.*?)```")

// firstProgram returns the source of the first program in the working tree's README.
func firstProgram(t *testing.T) []byte {
	readme, err := os.ReadFile(baseline.Working(t).Folder("README.md"))
	require.NoError(t, err)
	block := programBlock.FindSubmatch(readme)
	require.NotNil(t, block, "the README has no main.go")
	return block[1]
}

// forgetfulProgram returns the first program without its backups and its warm state. A player's total then
// shows whether the player has moved.
func forgetfulProgram(t *testing.T) []byte {
	program := firstProgram(t)
	for _, edit := range [][2]string{{", Backups: 1", ""}, {"handoff.Of(&p.total)", "handoff.State{}"}} {
		require.Contains(t, string(program), edit[0], "the README's program has changed")
		program = bytes.Replace(program, []byte(edit[0]), []byte(edit[1]), 1)
	}
	return program
}

// build compiles a program with the Troupe in tree.
func build(t *testing.T, tree baseline.Tree, program []byte) (executable string) {
	dir := t.TempDir()
	source, executable := filepath.Join(dir, "main.go"), filepath.Join(dir, "words")
	require.NoError(t, os.WriteFile(source, program, 0o644))
	cmd := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", executable, source)
	cmd.Dir, cmd.Env = string(tree), append(os.Environ(), "GOWORK="+tree.Folder("go.work"), "PWD="+string(tree))
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return executable
}

// node is one process of the program, and the place where it runs.
type node struct {
	*multinode.Process

	space                    *netns.Namespace // nil for the machine's own network
	listen, http, management string
	program                  multinode.Program
}

// cluster holds the nodes by their positions.
type cluster struct {
	t     *testing.T
	kit   *multinode.Cluster
	nodes [size]*node
}

// newCluster prepares a cluster on the loopback address, and starts no process.
func newCluster(t *testing.T, program multinode.Program) *cluster {
	c := &cluster{t: t, kit: multinode.New(t, multinode.Config{Timeout: patience})}
	c.kit.Setenv("TROUPE_TOKEN", token) // the test needs it to list the members
	for i := range c.nodes {
		c.nodes[i] = &node{listen: c.kit.FreeAddr(), http: c.kit.FreeAddr(), management: c.kit.FreeAddr(), program: program}
	}
	return c
}

// run starts a program in a namespace, or in the machine's own network if space is nil.
func (c *cluster) run(name string, space *netns.Namespace, p multinode.Program) *multinode.Process {
	if space != nil {
		p.Path, p.Args = "nsenter", append([]string{"--net=" + space.Path(), p.Path}, p.Args...)
	}
	return c.kit.Start(name, p)
}

// start starts the nodes one by one, and returns when each node has settled its lifelines, and every
// player has scored one point.
func (c *cluster) start() {
	for i, n := range c.nodes {
		p, role := n.program, "compute"
		if i == web {
			role = "web"
		}
		p.Args = append(slices.Clone(p.Args), "-roles", role, "-seeds", c.nodes[oldest].listen,
			"-listen", n.listen, "-http", n.http, "-management", n.management, "-log", "debug")
		n.Process = c.run(fmt.Sprint(role, i), n.space, p)
		c.await("a node is ready", func() error {
			_, err := n.call(c.t.Context(), http.MethodGet, n.management+"/ready")
			return err
		})
	}
	c.awaitView("the cluster has formed", isComplete)
	for _, n := range c.nodes {
		for peers := map[string]bool{}; len(peers) < size-1; {
			line := n.ErrLine(`.*(?:lifeline established|no lifeline).*`)
			peers[peerField.FindString(line)] = true
		}
	}
	for player := range players {
		total, err := c.score(c.t.Context(), player)
		require.NoError(c.t, err)
		require.Equal(c.t, 1, total)
	}
}

var peerField = regexp.MustCompile(`peer\W+[\w.:\]]+`)

func (c *cluster) await(what string, check func() error) {
	c.t.Helper()
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	late := time.Now().Add(patience)
	for err := check(); err != nil; err = check() {
		require.True(c.t, time.Now().Before(late), "waited in vain until %s: %v", what, err)
		<-tick.C
	}
}

// awaitView waits until holds accepts the view of every node.
func (c *cluster) awaitView(what string, holds func(adminapi.Members) bool) {
	c.t.Helper()
	for _, n := range c.nodes {
		c.await(what, func() error {
			var view adminapi.Members
			body, err := n.call(c.t.Context(), http.MethodGet, n.management+"/cluster/members")
			if err == nil {
				err = json.Unmarshal(body, &view)
			}
			if err == nil && !holds(view) {
				err = fmt.Errorf("%s sees %s", n.Name(), body)
			}
			return err
		})
	}
}

func isComplete(v adminapi.Members) bool {
	notUp := slices.ContainsFunc(v.Members, func(m adminapi.Member) bool { return m.Status != "Up" })
	return len(v.Members) == size && len(v.Unreachable) == 0 && !notUp
}

// call sends an HTTP request from within the node's network, and returns the body of the response.
func (n *node) call(ctx context.Context, method, addrAndPath string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+addrAndPath, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	client := http.Client{Timeout: patience, Transport: &http.Transport{DialContext: n.dial, DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return body, err
}

func (n *node) dial(ctx context.Context, network, addr string) (conn net.Conn, err error) {
	dial := func() error {
		conn, err = new(net.Dialer).DialContext(ctx, network, addr)
		return err
	}
	if n.space == nil {
		err = dial()
	} else {
		err = n.space.Do(dial)
	}
	return conn, err
}

// score gives a player one point, and returns the player's total.
func (c *cluster) score(ctx context.Context, player int) (total int, err error) {
	body, err := c.nodes[web].call(ctx, http.MethodPost, fmt.Sprintf("%s/player%d/a", c.nodes[web].http, player))
	if err != nil {
		return 0, err
	}
	err = json.Unmarshal(body, &total)
	return total, err
}

// kill kills a node as kill -9 does, and returns the time until every player has answered again. It checks
// that every player still has the point from the start.
func (c *cluster) kill(victim int) (gap time.Duration) {
	killed := time.Now()
	c.nodes[victim].Kill()
	var all sync.WaitGroup
	totals := make([]int, players)
	for player := range totals {
		all.Go(func() { totals[player] = c.firstAnswer(player) })
	}
	all.Wait()
	gap = time.Since(killed)
	require.NotContains(c.t, totals, 0, "a player hasn't answered")
	require.NotContains(c.t, totals, 1, "a player has lost its total")
	require.Contains(c.t, c.nodes[web].Output(), "the process of a member has ended")
	return gap
}

// firstAnswer asks a player repeatedly, and returns the first total that it receives, or 0 if there
// is none. It doesn't wait for one request before it sends the next, because a request that was
// already on its way to the killed node is lost, and takes its whole timeout to fail.
func (c *cluster) firstAnswer(player int) int {
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	answers := make(chan int, 1)
	for {
		requests.Go(func() {
			if total, err := c.score(ctx, player); err == nil {
				select {
				case answers <- total:
				default: // another request was answered first
				}
			}
		})
		select {
		case total := <-answers:
			return total
		case <-ctx.Done():
			return 0
		case <-tick.C:
		}
	}
}
