package drill

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/testkit/multinode"
)

// exitCrashed is the exit code of a Go program after a panic or a fatal error.
const exitCrashed = 2

// Supervisor restarts nodes whose process has exited, as a process supervisor would. It fails the
// test if a node has panicked or reported a data race. Call its methods only from the test's
// goroutine.
type Supervisor struct {
	T   *testing.T
	Kit *multinode.Cluster
	// Program returns the program to run each time that node is started.
	Program func(node string) multinode.Program
	// Patience is the timeout of [Supervisor.Await], and Poll is the interval at which Await checks
	// its condition.
	Patience, Poll time.Duration
	// State, if not nil, returns a description of the test's state, which is logged when a wait
	// fails.
	State func() string

	byAge   []string
	started int
}

// StartHosts runs program as the nodes a, b and c, and waits until they have joined the cluster of
// own, the test's own member.
func StartHosts(t *testing.T, own *cluster.Cluster, patience time.Duration, program multinode.Program) *Supervisor {
	s := &Supervisor{
		T: t, Kit: multinode.New(t, multinode.Config{}), Patience: patience, Poll: 10 * time.Millisecond,
		Program: func(string) multinode.Program { return program },
	}
	for _, node := range []string{"a", "b", "c"} {
		s.Start(node)
	}
	s.CompleteCluster(own)
	return s
}

// Start starts a process of a node. With go test -artifacts, its output is kept in a file.
func (s *Supervisor) Start(node string) {
	s.started++
	s.byAge = append(slices.DeleteFunc(s.ByAge(), func(n string) bool { return n == node }), node)
	file := filepath.Join(s.T.ArtifactDir(), fmt.Sprintf("%03d-%s.log", s.started, node))
	p := s.Kit.Start(node, s.Program(node))
	saved := make(chan error, 1)
	go func() {
		<-p.Done()
		saved <- os.WriteFile(file, []byte(p.Output()), 0o644)
	}()
	s.T.Cleanup(func() {
		// After a failure, leave the process running so that multinode can dump its goroutines.
		if !s.T.Failed() {
			p.Kill()
			require.NoError(s.T, <-saved)
		}
	})
}

// ByAge returns the nodes in the order in which their current processes were started.
func (s *Supervisor) ByAge() []string { return slices.Clone(s.byAge) }

// HasEnded reports whether the most recently started process of node has exited.
func (s *Supervisor) HasEnded(node string) bool { return IsClosed(s.Kit.Process(node).Done()) }

// RestartEnded restarts each node whose process has exited. It fails the test if the process
// crashed or reported a data race.
func (s *Supervisor) RestartEnded() {
	for _, node := range s.ByAge() {
		if !s.HasEnded(node) {
			continue
		}
		p := s.Kit.Process(node)
		output := strings.TrimSpace(p.Output())
		switch code := p.Wait(); {
		case code == exitCrashed || strings.Contains(output, "WARNING: DATA RACE"):
			s.T.Fatalf("%s has crashed, or has a data race", node)
		case code > 0:
			s.T.Logf("    %s has ended with the code %d: %s", node, code, output[strings.LastIndex(output, "\n")+1:])
		}
		s.Start(node)
	}
}

// Await polls holds until it returns true, and restarts any node that exits meanwhile. After
// s.Patience it fails the test with the description what.
func (s *Supervisor) Await(what string, holds func() bool) {
	s.T.Helper()
	s.AwaitFor(s.Patience, what, holds)
}

// AwaitFor is like [Supervisor.Await], but times out after limit.
func (s *Supervisor) AwaitFor(limit time.Duration, what string, holds func() bool) {
	s.T.Helper()
	held := false
	defer func() {
		if !held && s.State != nil {
			s.T.Log(s.State())
		}
	}()
	poll(s.T, s.Poll, limit, what, func() error {
		s.RestartEnded()
		held = holds()
		return Unless(held, "the condition never held")
	})
}

// AwaitAnswers waits until a count of answered requests has grown by more.
func (s *Supervisor) AwaitAnswers(count *atomic.Int64, more int64) {
	want := count.Load() + more
	s.Await("more requests are answered", func() bool { return count.Load() >= want })
}

// KillRepeatedly kills a random node the given number of times, and completes the cluster of own
// after each kill. It calls between before each kill and after the last.
func (s *Supervisor) KillRepeatedly(own *cluster.Cluster, times int, between func()) {
	kill := Fault{Name: "kill", Times: times, Inject: func(e *Episode) func() {
		s.Kit.Kill(e.Victim)
		return func() { s.CompleteCluster(own) }
	}}
	Schedule{Nodes: s.ByAge(), Faults: []Fault{kill}, Before: between}.Run(s.T)
	between()
}

// CompleteCluster restores the cluster to its full size, so that the next kill can't cost it its
// majority. It waits until own, the test's own member, sees just itself and the running nodes, all
// Up. Only then does it restart the nodes that have exited, and wait for them to join.
func (s *Supervisor) CompleteCluster(own *cluster.Cluster) {
	Until(s.T, s.Patience, "the cluster is complete", func() error {
		running, members := slices.DeleteFunc(s.ByAge(), s.HasEnded), own.Members()
		agrees := len(members) == len(running)+1 && len(own.Unreachable()) == 0 &&
			!slices.ContainsFunc(members, func(m membership.Member) bool { return m.Status != membership.Up })
		if agrees {
			s.RestartEnded()
		}
		return Unless(agrees && len(running) == len(s.ByAge()), fmt.Sprint(members))
	})
}
