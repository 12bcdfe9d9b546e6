package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/examples/artifactstate/internal/httpapi"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// childVar makes this test binary run the program itself, as the version that the variable
// names. So there is nothing to build first, and the program runs under the race detector if
// the test does.
const childVar = "ARTIFACTSTATE_TEST_CHILD"

// firstVersion is the version of the program in this test binary.
const firstVersion = "1.0.0"

func TestMain(m *testing.M) {
	if version = os.Getenv(childVar); version != "" {
		os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
	}
	// The tests mostly wait, so more of them run at once than there are processors.
	if err := flag.Set("test.parallel", "5"); err != nil {
		panic(err)
	}
	stop, err := pgtest.Setup()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	stop()
	os.Exit(code)
}

// journal collects the output of a process, and wakes the goroutines that wait for a text.
type journal struct {
	mu      sync.Mutex // guards what follows
	b       bytes.Buffer
	changed chan struct{}
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	close(j.changed)
	j.changed = make(chan struct{})
	return j.b.Write(b)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.b.String()
}

// await waits until the output matches times times and returns the matches.
func (j *journal) await(t *testing.T, within time.Duration, pattern string, times int) [][]string {
	t.Helper()
	deadline := time.NewTimer(within)
	defer deadline.Stop()
	re := regexp.MustCompile(pattern)
	for {
		j.mu.Lock()
		changed, text := j.changed, j.b.String()
		j.mu.Unlock()
		if found := re.FindAllStringSubmatch(text, -1); len(found) >= times {
			return found
		}
		select {
		case <-changed:
		case <-deadline.C:
			t.Fatalf("%q did not come %d times within %v", pattern, times, within)
		}
	}
}

// process is one process of the program.
type process struct {
	name   string
	args   []string
	listen string
	cmd    *exec.Cmd
	out    *journal
	ended  chan struct{}
}

// spawn starts the program with args. What it wrote is shown when the test fails.
func spawn(t *testing.T, name string, args ...string) *process {
	t.Helper()
	binary, err := os.Executable()
	require.NoError(t, err)
	return spawnFrom(t, binary, name, args...)
}

// spawnFrom is spawn for another build of the program.
func spawnFrom(t *testing.T, binary, name string, args ...string) *process {
	t.Helper()
	p := &process{name: name, args: args, cmd: exec.Command(binary, args...), out: &journal{changed: make(chan struct{})}, ended: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), childVar+"="+firstVersion, "GORACE=atexit_sleep_ms=0")
	p.cmd.Stdout, p.cmd.Stderr = p.out, p.out
	p.cmd.WaitDelay = 5 * time.Second
	require.NoError(t, p.cmd.Start())
	go func() {
		_ = p.cmd.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		p.signal(syscall.SIGCONT)
		p.signal(syscall.SIGKILL)
		<-p.ended
		if t.Failed() {
			t.Logf("what %s wrote:\n%s", name, p.out)
		}
	})
	return p
}

// signal sends a signal, or does nothing if the process has ended.
func (p *process) signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

// kill is kill -9, and waits until the process is gone.
func (p *process) kill() {
	p.signal(syscall.SIGKILL)
	<-p.ended
}

// awaitExit waits for the end and checks the exit code.
func (p *process) awaitExit(t *testing.T, within time.Duration, code int) {
	t.Helper()
	select {
	case <-p.ended:
		require.Equal(t, code, p.cmd.ProcessState.ExitCode(), "exit code of %s", p.name)
	case <-time.After(within):
		t.Fatalf("%s did not end within %v", p.name, within)
	}
}

// places are the addresses of a cluster of five.
type places struct {
	listen, http []string
	data         string
}

// ports counts the ports that tests have taken. Some bind theirs late, so a port that is free
// may belong to another test.
var ports atomic.Int64

// newPlaces finds free ports below the range that the system uses for outgoing connections.
func newPlaces(t *testing.T) places {
	t.Helper()
	p := places{data: filepath.Join(t.TempDir(), "artifactstate.db")}
	ports.CompareAndSwap(0, 20_000+rand.Int64N(9_000))
	for len(p.http) < 2 {
		addr := fmt.Sprintf("127.0.0.1:%d", ports.Add(1))
		l, err := net.Listen("tcp", addr)
		if err != nil {
			continue
		}
		require.NoError(t, l.Close())
		if len(p.listen) < 5 {
			p.listen = append(p.listen, addr)
		} else {
			p.http = append(p.http, addr)
		}
	}
	return p
}

func (p places) targets() []string { return []string{"http://" + p.http[0], "http://" + p.http[1]} }

// flags returns the flags of the launcher.
func (p places) flags(more ...string) []string {
	return append([]string{"-listen", strings.Join(p.listen, ","), "-http", strings.Join(p.http, ","), "-data", p.data, "-dashboard", "none"}, more...)
}

// five is a cluster of five processes without a launcher.
type five struct {
	places
	nodes  [5]*process     // three entity nodes, two endpoints
	binary string          // that nodes are started from; empty: this one
	within func() []string // the command that runs a node, before its own; nil: none
	more   []string        // flags for the endpoints
}

func (f *five) start(t *testing.T, i int, more ...string) {
	t.Helper()
	name, role, args := fmt.Sprintf("entity-%d", i+1), roleEntity, []string{"-data", f.data}
	if i >= 3 {
		name, role, args = fmt.Sprintf("endpoint-%d", i-2), roleEndpoint, append([]string{"-http", f.http[i-3]}, f.more...)
	}
	args = append([]string{"-node", role, "-name", name, "-listen", f.listen[i], "-seeds", strings.Join(f.listen[:3], ",")}, args...)
	args = append(args, more...)
	binary, err := os.Executable()
	require.NoError(t, err)
	binary = cmp.Or(f.binary, binary)
	if f.within != nil {
		command := f.within()
		binary, args = command[0], slices.Concat(command[1:], []string{binary}, args)
	}
	f.nodes[i] = spawnFrom(t, binary, name, args...)
	f.nodes[i].listen = f.listen[i]
}

func startFive(t *testing.T, p places, more ...string) *five {
	t.Helper()
	f := &five{places: p, more: more}
	f.startAll(t)
	return f
}

func (f *five) startAll(t *testing.T) {
	t.Helper()
	for i := range f.nodes {
		f.start(t, i)
	}
	for i := range f.http {
		f.awaitUp(t, i, f.listen...)
	}
}

// members asks an endpoint for the members of the cluster.
func (p places) members(endpoint int) ([]httpapi.Member, error) {
	var members []httpapi.Member
	err := p.get(endpoint, "/ready", new(any))
	if err == nil {
		err = p.get(endpoint, "/members", &members)
	}
	return members, err
}

// get asks an endpoint, and stores its answer in into.
func (p places) get(endpoint int, path string, into any) error {
	client := http.Client{Timeout: 2 * time.Second}
	defer client.CloseIdleConnections()
	resp, err := client.Get("http://" + p.http[endpoint] + path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s (%w)", path, resp.Status, body, err)
	}
	return json.Unmarshal(body, into)
}

// awaitStats waits until the figures of all entity nodes that live are known.
func (p places) awaitStats(t *testing.T) {
	t.Helper()
	until(t, 10*time.Second, "figures of all entity nodes", func() error {
		var s httpapi.Stats
		if err := p.get(0, "/stats", &s); err != nil {
			return err
		}
		if len(s.Missing) > 0 || s.ActivePairs < 100 || s.Commands < 100 {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
}

// current is members for a machine that is too busy to answer at once.
func (p places) current(t *testing.T) (members []httpapi.Member) {
	t.Helper()
	until(t, 30*time.Second, "an answer", func() (err error) {
		members, err = p.members(0)
		return err
	})
	return members
}

// until calls missing until it returns nil.
func until(t *testing.T, within time.Duration, what string, missing func() error) time.Duration {
	t.Helper()
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for {
		err := missing()
		if err == nil {
			return time.Since(began)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			t.Fatalf("not within %v: %s: %v", within, what, err)
		}
	}
}

// awaitUp waits until an endpoint is ready and sees exactly these members, Up.
func (p places) awaitUp(t *testing.T, endpoint int, addresses ...string) time.Duration {
	t.Helper()
	return until(t, 30*time.Second, "all Up", func() error {
		members, err := p.members(endpoint)
		if err != nil {
			return err
		}
		up := map[string]bool{}
		for _, m := range members {
			if m.Status != "up" || !m.Reachable {
				return fmt.Errorf("members: %+v", members)
			}
			up[m.Address] = true
		}
		for _, a := range addresses {
			if !up[a] {
				return fmt.Errorf("members: %+v", members)
			}
		}
		if len(members) != len(addresses) {
			return fmt.Errorf("members: %+v", members)
		}
		return nil
	})
}
