package multinode

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// Run runs body in a separate process for each role, in a subtest named "nodes", and returns when
// all the processes have finished. It stops the test if a node fails, skips, or exits unexpectedly.
// No node shuts down before all nodes have reached the end of body.
//
// Each process is the test binary, which runs the test from its start with the same flags. Code
// after Run runs only in the test's own process. Run reserves the standard input of the nodes for
// its own use.
func Run(t *testing.T, cfg Config, body func(t *testing.T, n *Node)) {
	t.Helper()
	skipped := false
	// The subtest has a unique name, by which a node finds this call among several.
	passed := t.Run("nodes", func(t *testing.T) {
		t.Helper()
		defer func() { skipped = t.Skipped() || InNode() }()
		if !InNode() {
			conduct(t, cfg)
			return
		}
		var id identity
		if err := json.Unmarshal([]byte(os.Getenv(nodeVariable)), &id); err != nil || id.Test != t.Name() {
			t.Fatalf("multinode: %s belongs to another test: unset it, and don't call Run inside Run", nodeVariable)
		}
		runNode(t, id, cfg, body)
	})
	if !passed {
		t.FailNow()
	}
	if skipped {
		t.SkipNow()
	}
}

// conductor starts the nodes of Run and answers their requests. It runs on the test's goroutine.
type conductor struct {
	*Cluster
	barriers *barriers
	program  Program
	messages chan message
	over     chan struct{}
	failed   map[*Process]chan bool // each node's reply to whether its test has failed
	expected map[*Process]bool      // processes that the test stopped on purpose
	running  int                    // number of processes whose exit is yet to be handled
}

// message carries a node's request to the conductor. A nil request means that the node's process
// has exited.
type message struct {
	from    *Process
	request *request
}

func conduct(t *testing.T, cfg Config) {
	t.Helper()
	if len(cfg.Roles) == 0 {
		t.Fatal("multinode: there are no nodes to run the body on: list them in Config.Roles")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatalf("multinode: %v", err)
	}
	temp := t.TempDir() // killed nodes can't remove their temporary files
	c := &conductor{
		Cluster: New(t, cfg), barriers: newBarriers(cfg.Roles), messages: make(chan message), over: make(chan struct{}),
		failed: map[*Process]chan bool{}, expected: map[*Process]bool{},
	}
	defer close(c.over)
	c.conducted, c.program = true, Program{Path: self, Args: nodeArguments(t.Name()), Env: []string{"GOTMPDIR=" + temp}}
	for _, role := range cfg.Roles {
		c.startNode(role, false)
	}
	var timeout <-chan time.Time // runs from the first arrival at a barrier, and during the shutdown
	for passed := 0; c.running > 0; {
		select {
		case m := <-c.messages:
			c.handle(m)
		case <-timeout:
			c.timedOut()
		}
		if passed != len(c.barriers.passed) {
			passed, timeout = len(c.barriers.passed), nil
		}
		if pending := len(c.barriers.waiting) > 0 || slices.Contains(c.barriers.passed, endBarrier); !pending {
			timeout = nil
		} else if timeout == nil {
			timeout = time.After(c.cfg.Timeout)
		}
	}
}

// nodeArguments returns the flags of this test binary, changed so that it runs one test, once, and
// writes none of the files that the test's own process writes.
func nodeArguments(test string) []string {
	parts := strings.Split(test, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	args := slices.DeleteFunc(slices.Clone(os.Args[1:len(os.Args)-flag.NArg()]), func(a string) bool { return a == "--" })
	args = append(args, "-test.run="+strings.Join(parts, "/"), "-test.count=1", "-test.v=true", "-test.timeout=0", "-test.artifacts=false")
	for _, name := range []string{"skip", "bench", "fuzz", "cpu", "testlogfile", "coverprofile", "cpuprofile", "memprofile", "blockprofile", "mutexprofile", "trace"} {
		args = append(args, "-test."+name+"=")
	}
	return append(args, flag.Args()...)
}

func (c *conductor) startNode(role string, restarted bool) {
	c.t.Helper()
	id, _ := json.Marshal(identity{Test: c.t.Name(), Role: role, Restarted: restarted, Timeout: c.cfg.Timeout}) // it always encodes
	program := c.program
	program.Env = append(slices.Clone(program.Env), nodeVariable+"="+string(id))
	failed := make(chan bool, 1)
	p := c.start(role, program, func(p *Process, text string) {
		text, encoded, isRequest := strings.Cut(text, requestPrefix)
		if text != "" && !strings.HasPrefix(text, "=== ") { // package testing announces each test
			p.stdout.add(text)
		}
		switch r := new(request); {
		case !isRequest || json.Unmarshal([]byte(encoded), r) != nil:
		case r.Op == opStatus:
			failed <- r.Failed // never blocks: only one status query is pending at a time
		default:
			c.post(message{p, r})
		}
	})
	c.failed[p] = failed
	c.running++
	go func() {
		<-p.done
		c.post(message{from: p})
	}()
}

// post passes m, a message from a node's process, to the test's goroutine. It sends from a new
// goroutine, because blocking could deadlock: the test's goroutine may be waiting until all of that
// process's output has been read. A node's requests still arrive in order, because it has only one
// outstanding at a time.
func (c *conductor) post(m message) {
	go func() {
		select {
		case c.messages <- m:
		case <-c.over:
		}
	}()
}

func (c *conductor) handle(m message) {
	c.t.Helper()
	p, r := m.from, m.request
	switch {
	case r == nil:
		c.running--
		if !c.expected[p] && (!c.barriers.finished(p.name) || !p.cmd.ProcessState.Success()) {
			c.reportEnded(p)
		}
	case c.expected[p]:
	case r.Failed:
		c.reportFailed(p)
	case r.Op == opSkip:
		c.t.Skipf("multinode: %s has skipped the test:\n%s", p.label, lastLines(p.stdout))
	case r.Op == opBarrier:
		c.events.add(p.label + " reaches " + describe(r.Names[0]))
		released, err := c.barriers.enter(p.name, r.Names[0])
		c.check(err)
		c.release(released)
	case r.Op == opListening:
		c.setListening(p)
		answer(p, "")
	default:
		answer(p, c.inject(*r))
	}
}

func (c *conductor) reportEnded(p *Process) {
	c.t.Helper()
	c.t.Fatalf("multinode: %s has ended (%v)%s:\n%s", p.label, p.cmd.ProcessState, c.missedBarrier(p.name), lastLines(p.stdout, p.stderr))
}

func (c *conductor) reportFailed(p *Process) {
	c.t.Helper()
	c.t.Fatalf("multinode: %s has failed%s:\n%s", p.label, c.missedBarrier(p.name), lastLines(p.stdout))
}

// checkStatus fails the test if a node has failed or crashed since its last request. A fault that
// ends or freezes the node would hide that.
func (c *conductor) checkStatus(role string) {
	c.t.Helper()
	if c.barriers.absent[role] || c.barriers.finished(role) {
		return
	}
	p := c.Process(role)
	_, _ = fmt.Fprint(p.stdin, statusQuestion) // the node may have ended
	select {
	case failed := <-c.failed[p]:
		if failed {
			c.reportFailed(p)
		}
	case <-p.done:
		c.reportEnded(p)
	case <-time.After(c.cfg.Timeout):
		p.hangs.Store(true)
		c.t.Fatalf("multinode: %s hasn't said within %v whether it has failed: it hangs before Run, or its body reads the standard input", p.label, c.cfg.Timeout)
	}
}

// inject performs a node's call of a [Control] method, and returns the result. If the call stops,
// freezes, resumes or restarts a node, inject also updates the set of nodes for which barriers
// wait.
func (c *conductor) inject(r request) (result string) {
	c.t.Helper()
	switch r.Op {
	case opKill, opTerminate, opRestart:
		role := c.role(r.Names[0])
		c.checkStatus(role)
		c.expected[c.Process(role)] = true
		c.barriers.forget(role)
		if r.Op == opRestart {
			c.events.add(r.String())
			c.Process(role).Kill()
			c.startNode(role, true)
		} else {
			result = c.execute(r)
		}
		c.release(c.barriers.setAbsent(role, r.Op != opRestart))
	case opFreeze, opResume:
		role := c.role(r.Names[0])
		c.checkStatus(role)
		c.execute(r)
		c.release(c.barriers.setAbsent(role, r.Op == opFreeze || c.expected[c.Process(role)]))
	default:
		result = c.execute(r)
	}
	return result
}

// release lets nodes continue after a barrier. After the last barrier it kills the frozen nodes.
func (c *conductor) release(roles []string) {
	for _, role := range roles {
		answer(c.Process(role), "")
	}
	if !slices.Contains(c.barriers.passed, endBarrier) && len(c.barriers.missing())+len(c.barriers.waiting) > 0 {
		return
	}
	for _, role := range c.cfg.Roles {
		p := c.Process(role)
		if c.barriers.absent[role] {
			c.expected[p] = true
			p.Kill()
		}
	}
}

func answer(p *Process, text string) {
	_, _ = fmt.Fprintln(p.stdin, text) // if the node has exited, the conductor is notified separately
}

func (c *conductor) timedOut() {
	c.t.Helper()
	if len(c.barriers.waiting) == 0 {
		var labels []string
		for _, p := range suspects(c.all(), true) {
			p.hangs.Store(true)
			labels = append(labels, p.label)
		}
		c.t.Fatalf("multinode: %q didn't shut down within %v after the end of the test", labels, c.cfg.Timeout)
	}
	for _, role := range c.barriers.missing() {
		c.Process(role).hangs.Store(true)
	}
	c.t.Fatalf("multinode: %q didn't arrive at %s within %v; %q did", c.barriers.missing(), describe(c.barriers.open), c.cfg.Timeout, c.barriers.waiting)
}

// missedBarrier returns a clause for a failure message, naming the barrier at which other nodes
// wait for role. It returns "" if no node waits for role.
func (c *conductor) missedBarrier(role string) string {
	if len(c.barriers.waiting) == 0 || slices.Contains(c.barriers.waiting, role) {
		return ""
	}
	return ", and didn't arrive at " + describe(c.barriers.open)
}

// lastLines returns the last 40 lines of the merged streams, which usually show why a node failed.
func lastLines(streams ...*stream) string {
	lines := merge(streams...)
	return textOf(lines[max(0, len(lines)-40):])
}
