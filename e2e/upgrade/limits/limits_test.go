package main

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var fromBaseline = flag.Bool("baseline", false, "roll a node back to release 0.7, and update it again; needs the git history")

const (
	release07 = "f7cd8fd4"
	// patience limits each wait. It must exceed the minute after which a waiting saga checks its step.
	patience = 3 * time.Minute
)

func buildWithRelease(t *testing.T) string {
	const folder = "examples/internal/limits" // in a module of the release
	old := baseline.At(t, release07)
	require.NoError(t, os.MkdirAll(old.Folder(folder), 0o755))
	for _, file := range []string{"main.go", "testdata/steps.go"} {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(old.Folder(folder), filepath.Base(file)), source, 0o600))
	}
	return old.Build(t, folder, "")
}

// node is a series of processes on one SQLite file.
type node struct {
	*multinode.Process
	t                      *testing.T
	kit                    *multinode.Cluster
	data, listen, endpoint string
}

func (n *node) start(program string, blocked ...string) {
	n.Process = n.kit.Start("node", multinode.Program{Path: program, Args: []string{
		"-listen", n.listen, "-http", n.endpoint, "-management", "none", "-data", n.data, "-block", strings.Join(blocked, ","),
	}})
}

// kill ends the process, and returns the keys of its calls.
func (n *node) kill() (keys []string) {
	n.Kill()
	for _, found := range regexp.MustCompile(`(?m)\bcall (\w+/\S+)$`).FindAllStringSubmatch(n.Output(), -1) {
		keys = append(keys, found[1])
	}
	return keys
}

// await calls [baseline.Await] for a path of the node's current process.
func await[Out any](n *node, path string, holds func(Out) bool) Out {
	n.t.Helper()
	return baseline.Await(n.t, n.Process, patience, "http://"+n.endpoint+path, nil, holds)
}

func (n *node) awaitStatus(name string, want saga.Status) saga.Details {
	n.t.Helper()
	return await(n, "/inspect/"+name, func(d saga.Details) bool { return d.Status == want })
}

func (n *node) awaitUse(inUse, waiting int) {
	n.t.Helper()
	await(n, "/limit", func(s saga.LimitStatus) bool { return s.InUse == inUse && s.Waiting == waiting })
}

func TestRelease07ParksStoredBranchesAndLosesNoPermit(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles release 0.7; run it with -baseline")
	}
	released, working := buildWithRelease(t), baseline.Working(t).Build(t, "e2e/upgrade/limits", "")
	kit := multinode.New(t, multinode.Config{Timeout: patience})
	n := &node{t: t, kit: kit, data: filepath.Join(t.TempDir(), "limits.db"), listen: kit.FreeAddr(), endpoint: kit.FreeAddr()}
	parallel := []string{"linear/1", "branching/1"}

	// Two sagas store one of their branches. One saga holds the permit, and two wait for it.
	n.start(working, "linear/1/ask.slow", "branching/1/ask.slow", "limited/holder/call")
	states := map[string]string{}
	for _, name := range parallel {
		await[any](n, "/begin/"+name, nil)
		states[name] = string(await(n, "/inspect/"+name, func(d saga.Details) bool {
			return slices.ContainsFunc(d.History, func(e saga.Event) bool { return e.Step == "ask.fast" })
		}).State)
	}
	for waiting, id := range []string{"holder", "waiter", "cancelled"} {
		await[any](n, "/begin/limited/"+id, nil)
		n.awaitUse(1, waiting)
	}
	n.Line("call limited/holder/call")
	await[any](n, "/grants/pause", nil) // so that no saga gets a permit in the last process until the test allows it
	n.kill()

	// The release parks the sagas with branches, runs the others, and is killed in a call.
	n.start(released, "limited/cancelled/call")
	for _, name := range parallel {
		d := n.awaitStatus(name, saga.Parked)
		require.True(t, d.Incompatible, "%s: %s", name, d.Error)
		require.JSONEq(t, states[name], string(d.State), name)
		t.Logf("release 0.7 has parked %s: %s", name, d.Error)
	}
	n.awaitStatus("limited/holder", saga.Completed)
	n.awaitStatus("limited/waiter", saga.Completed)
	n.Line("call limited/cancelled/call")
	require.ElementsMatch(t, []string{"limited/holder/call", "limited/waiter/call", "limited/cancelled/call"}, n.kill())

	// The interrupted saga waits for a permit again. Only the release has called its action, and the
	// cancellation must still compensate it.
	n.start(working)
	await(n, "/inspect/limited/cancelled", func(d saga.Details) bool { return d.Limit == "provider" })
	await[any](n, "/cancel/limited/cancelled", nil)
	await[any](n, "/grants/resume", nil)
	n.awaitStatus("limited/cancelled", saga.Compensated)
	for _, name := range parallel {
		require.JSONEq(t, `{"Results":["slow","fast"]}`, string(n.awaitStatus(name, saga.Completed).State), name)
	}
	n.awaitUse(0, 0)
	require.ElementsMatch(t, []string{"linear/1/ask.slow", "branching/1/ask.slow", "limited/cancelled/call:compensate"}, n.kill())
}
