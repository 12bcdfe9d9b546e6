package multinode

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// drainTimeout is how long to wait for the end of the output after a process has exited. A child of
// the process may keep the pipes open.
const drainTimeout = 5 * time.Second

// dumpTimeout is how long a process may take to write its goroutines.
const dumpTimeout = 10 * time.Second

// Process is one run of a program. [Cluster.Start] starts it.
type Process struct {
	t       testing.TB
	timeout time.Duration
	name    string
	label   string // name in reports, such as "a", or "a#2" after a restart
	program Program
	events  *stream // the cluster's log of starts, exits and faults

	cmd            *exec.Cmd
	stdin          io.WriteCloser
	stdout, stderr *stream
	pipes          []*os.File
	exited         chan struct{} // closed when the process has exited
	drained        chan struct{} // closed when stdout and stderr are completely read
	// done is closed when the process has exited and its output has been read, or at the latest
	// drainTimeout after the exit.
	done  chan struct{}
	hangs atomic.Bool // set if a wait for this process has timed out

	mu     sync.Mutex
	group  *group
	killed bool // set once Kill has killed the process group
}

// start starts cmd. Lines of the standard output go to onLine. When the process has ended, onEnd
// runs before any wait for that end returns.
func (p *Process) start(cmd *exec.Cmd, onLine func(string), onEnd func()) (err error) {
	p.cmd, p.exited, p.drained, p.done = cmd, make(chan struct{}), make(chan struct{}), make(chan struct{})
	outR, outW, outErr := os.Pipe()
	errR, errW, errErr := os.Pipe()
	defer outW.Close()
	defer errW.Close()
	p.pipes, cmd.Stdout, cmd.Stderr = []*os.File{outR, errR}, outW, errW
	if err = errors.Join(outErr, errErr); err == nil {
		p.stdin, err = cmd.StdinPipe()
	}
	if err == nil {
		p.group, err = startGroup(cmd)
	}
	if err != nil {
		p.closePipes()
		return err
	}
	var readers sync.WaitGroup
	readers.Go(func() { readLines(errR, p.stderr.add) })
	readers.Go(func() {
		if p.program.Stdout != nil {
			// After a write error, onLine receives the remaining output.
			_, _ = io.Copy(p.program.Stdout, outR)
		}
		readLines(outR, onLine)
	})
	go func() {
		readers.Wait()
		close(p.drained)
	}()
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		close(p.exited)
		closedWithin(p.drained, drainTimeout)
		p.events.add(fmt.Sprintf("%s has ended: %v", p.label, cmd.ProcessState))
		onEnd()
		close(p.done)
	}()
	return nil
}

func (p *Process) closePipes() {
	for _, pipe := range p.pipes {
		_ = pipe.Close()
	}
}

func closedWithin(c <-chan struct{}, d time.Duration) bool {
	select {
	case <-c:
		return true
	case <-time.After(d):
		return false
	}
}

// Name returns the name under which the process was started.
func (p *Process) Name() string { return p.name }

// PID returns the id of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Stdin returns the standard input of the process. It stays open until it is closed or the process
// ends.
func (p *Process) Stdin() io.WriteCloser { return p.stdin }

// Done returns a channel that is closed when the process has ended and its output has been read.
func (p *Process) Done() <-chan struct{} { return p.done }

func (p *Process) running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Output returns the standard output and standard error so far: the last 4 MiB of each, merged by time.
func (p *Process) Output() string { return textOf(merge(p.stdout, p.stderr)) }

// Line waits for a line of the standard output that matches a regular expression. It returns the first
// group, or the whole line if there is no group. The next call continues after that line.
func (p *Process) Line(pattern string) string {
	p.t.Helper()
	return p.await(p.stdout, "output", pattern)
}

// ErrLine is [Process.Line] for the standard error.
func (p *Process) ErrLine(pattern string) string {
	p.t.Helper()
	return p.await(p.stderr, "error", pattern)
}

func (p *Process) await(s *stream, kind, pattern string) string {
	p.t.Helper()
	want, err := regexp.Compile(pattern)
	if err != nil {
		p.t.Fatalf("multinode: %v", err)
	}
	for timeout := time.After(p.timeout); ; {
		// Check for the exit before searching the output. In the opposite order, a line that is
		// written just before the exit could be missed.
		running := p.running()
		if found, ok := s.take(want); ok {
			return found
		}
		if !running {
			p.t.Fatalf("multinode: %s has ended (%v) without a line %#q on its standard %s", p.label, p.cmd.ProcessState, pattern, kind)
		}
		select {
		case <-s.added:
		case <-p.done:
		case <-timeout:
			p.hangs.Store(true)
			p.t.Fatalf("multinode: %s has written no line %#q to its standard %s within %v", p.label, pattern, kind, p.timeout)
		}
	}
}

// Signal sends a signal to the process, but not to its children. It does nothing if the process has
// ended. On Windows every signal except [os.Kill] skips the test.
func (p *Process) Signal(sig os.Signal) {
	p.t.Helper()
	if sig != os.Kill {
		needSignals(p.t, fmt.Sprintf("send the signal %q to", sig))
	}
	p.events.add(fmt.Sprintf("%s gets the signal %q", p.label, sig))
	if err := p.cmd.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) && !closedWithin(p.done, drainTimeout) {
		p.t.Fatalf("multinode: signal %s: %v", p.label, err)
	}
}

func needSignals(t testing.TB, action string) {
	t.Helper()
	if !hasSignals {
		t.Skipf("multinode: %s can't %s a process", runtime.GOOS, action)
	}
}

// Wait waits until the process exits, and returns its exit code, or -1 if a signal killed it.
func (p *Process) Wait() int {
	p.t.Helper()
	if !closedWithin(p.done, p.timeout) {
		p.hangs.Store(true)
		p.t.Fatalf("multinode: %s has not ended within %v", p.label, p.timeout)
	}
	return p.cmd.ProcessState.ExitCode()
}

// Stop is [Process.Signal] followed by [Process.Wait].
func (p *Process) Stop(sig os.Signal) int {
	p.t.Helper()
	p.Signal(sig)
	return p.Wait()
}

// Kill kills the process and its descendants, without a chance to clean up, and waits until they
// have exited.
func (p *Process) Kill() {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.killed {
		return
	}
	p.killed = true
	p.group.close()
	_ = p.cmd.Process.Kill() // in case it has left the group
	if !closedWithin(p.done, max(p.timeout, 2*drainTimeout)) || !p.awaitStill() {
		p.t.Errorf("multinode: %s still runs after SIGKILL", p.label)
	}
	closedWithin(p.drained, time.Second)
	p.closePipes()
}

// setFrozen suspends the process and its descendants if frozen is true, and resumes them otherwise.
// It returns false if they weren't all suspended within the timeout.
func (p *Process) setFrozen(frozen bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.killed:
	case frozen:
		p.group.freeze()
		return p.awaitStill()
	default:
		p.group.resume()
	}
	return true
}

// quit sends SIGQUIT, which makes a Go program print its goroutines and exit. It signals the
// process first and its descendants afterwards, so that their output doesn't mix, and waits up to
// dumpTimeout for the exit.
func (p *Process) quit() {
	_ = p.cmd.Process.Signal(syscall.SIGQUIT) // it may have ended
	p.setFrozen(false)
	closedWithin(p.exited, dumpTimeout/2)
	p.mu.Lock()
	if !p.killed {
		p.group.quit()
	}
	p.mu.Unlock()
	closedWithin(p.done, dumpTimeout/2)
}

// awaitStill waits until every thread of the process and its descendants is stopped or dead. It
// returns false on timeout.
func (p *Process) awaitStill() bool {
	for end := time.Now().Add(max(p.timeout, drainTimeout)); groupRuns(p.group.id()); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}
