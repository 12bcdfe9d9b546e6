package main

import (
	"flag"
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

var fromBaseline = flag.Bool("baseline", false, "roll a node back to the newest release, and update it again; needs the git history")

// patience limits each wait. It must exceed the minute after which a waiting saga checks its step.
const patience = 3 * time.Minute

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

// awaitCall waits until the current process has made the call with the key, now or earlier.
func (n *node) awaitCall(key string) {
	n.t.Helper()
	made := func() bool { return strings.Contains(n.Output(), "call "+key+"\n") }
	require.Eventually(n.t, made, patience, 10*time.Millisecond, "no call %s", key)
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

func TestTheReleaseContinuesStoredBranchesAndLosesNoPermit(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	released, working := baseline.Released(t).BuildCopy(t, ""), baseline.Working(t).Build(t, "e2e/upgrade/limits", "")
	kit := multinode.New(t, multinode.Config{Timeout: patience})
	n := &node{t: t, kit: kit, data: filepath.Join(t.TempDir(), "limits.db"), listen: kit.FreeAddr(), endpoint: kit.FreeAddr()}
	parallel := []string{"linear/1", "branching/1"}

	// Two sagas store one of their branches. One saga holds the permit, and two wait for it.
	n.start(working, "linear/1/ask.slow", "branching/1/ask.slow", "limited/holder/call")
	for _, name := range parallel {
		await[any](n, "/begin/"+name, nil)
		await(n, "/inspect/"+name, func(d saga.Details) bool {
			return slices.ContainsFunc(d.History, func(e saga.Event) bool { return e.Step == "ask.fast" })
		})
	}
	for waiting, id := range []string{"holder", "waiter", "cancelled"} {
		await[any](n, "/begin/limited/"+id, nil)
		n.awaitUse(1, waiting)
	}
	n.Line("call limited/holder/call")
	n.kill()

	// The release runs only the missing branches, passes the permit on, and is killed in a call.
	n.start(released, "limited/cancelled/call")
	for _, name := range parallel {
		require.JSONEq(t, `{"Results":["slow","fast"]}`, string(n.awaitStatus(name, saga.Completed).State), name)
	}
	n.awaitStatus("limited/holder", saga.Completed)
	n.awaitStatus("limited/waiter", saga.Completed)
	n.Line("call limited/cancelled/call")
	require.ElementsMatch(t, []string{
		"linear/1/ask.slow", "branching/1/ask.slow", "limited/holder/call", "limited/waiter/call", "limited/cancelled/call",
	}, n.kill())

	// The interrupted action may have taken effect, so a cancellation must compensate it, and then
	// return the permit that the release has granted.
	n.start(working, "limited/cancelled/call")
	n.awaitUse(1, 0)
	await[any](n, "/cancel/limited/cancelled", nil)
	n.awaitStatus("limited/cancelled", saga.Compensated)
	n.awaitUse(0, 0)
	require.Contains(t, n.kill(), "limited/cancelled/call:compensate")
}

// Release 0.11 stores placeholder steps in the first event of a branching saga, and this tree doesn't.
func TestTheReleaseContinuesBranchingSagasAtEveryStage(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	released, working := baseline.Released(t).BuildCopy(t, ""), baseline.Working(t).Build(t, "e2e/upgrade/limits", "")
	for title, programs := range map[string][2]string{"rollback": {working, released}, "update": {released, working}} {
		t.Run(title, func(t *testing.T) {
			kit := multinode.New(t, multinode.Config{Timeout: patience})
			n := &node{t: t, kit: kit, data: filepath.Join(t.TempDir(), "limits.db"), listen: kit.FreeAddr(), endpoint: kit.FreeAddr()}
			do := func(action, id string) { await[any](n, "/"+action+"/journey/"+id, nil) }
			outcomes := map[string]saga.Status{
				"running": saga.Completed, "waiting": saga.Completed, "completed": saga.Completed,
				"cancelled": saga.Compensated, "compensating": saga.Compensated, "compensated": saga.Compensated,
			}
			requireOutcomes := func() {
				for id, want := range outcomes {
					n.awaitStatus("journey/"+id, want)
				}
			}

			// Each saga stops at the stage that its id names, but "cancelled" only waits so far.
			n.start(programs[0], "journey/running/book", "journey/compensating/book:compensate")
			for id := range outcomes {
				do("begin", id)
				if id != "running" {
					n.awaitStatus("journey/"+id, saga.Waiting)
				}
			}
			do("pay", "completed")
			do("cancel", "compensated")
			do("cancel", "compensating")
			n.awaitStatus("journey/completed", saga.Completed)
			n.awaitStatus("journey/compensated", saga.Compensated)
			n.awaitCall("journey/running/book")
			n.awaitCall("journey/compensating/book:compensate")
			n.kill()

			n.start(programs[1])
			do("pay", "running")
			do("pay", "waiting")
			do("cancel", "cancelled")
			requireOutcomes()
			calls := []string{
				"journey/running/book", "journey/running/confirm", "journey/waiting/confirm",
				"journey/cancelled/book:compensate", "journey/compensating/book:compensate",
			}
			for _, key := range calls {
				n.awaitCall(key)
			}
			require.ElementsMatch(t, calls, n.kill())

			n.start(programs[0])
			requireOutcomes()
			require.Empty(t, n.kill())
		})
	}
}
