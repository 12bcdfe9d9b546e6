package launch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// The exit codes of a node.
const (
	// ExitLeft means that the node left the cluster as requested.
	ExitLeft = 0
	// ExitConfig means that the node's configuration is invalid, so a restart would fail too.
	ExitConfig = 1
	// ExitDowned means that the node was removed from the cluster, or found that it can't continue
	// as a member. After a restart it joins as a new member.
	ExitDowned = 3
)

// Supervised prepares a child process for its launcher. The context that it returns is done when
// ctx is, or when the launcher asks the process to leave the cluster by closing its standard input.
func Supervised(ctx context.Context) context.Context {
	// The terminal sends interrupts to this process as well as to its parent, but the
	// parent decides in which order nodes leave. And if the parent dies, the broken
	// pipe must not end this process before it has left the cluster.
	signal.Ignore(syscall.SIGPIPE)
	// With signal.Ignore, Windows would still terminate the process on Ctrl-C.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	return ctx
}

// maxLine is the length in bytes at which an unfinished line of a node's output is split.
const maxLine = 64 << 10

// stream is the output that all nodes share. It is safe for concurrent use.
type stream struct {
	mu    sync.Mutex // serialises writes to the output
	out   io.Writer
	color bool
	width int // length of the longest node name, for aligning prefixes
}

// colors holds the ANSI colour codes that are assigned to the node names in turn.
var colors = []string{"36", "32", "35", "33", "34", "96", "92", "95"}

func (s *stream) line(i int, name string, line []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	prefix := fmt.Sprintf("%-*s │ ", s.width, name)
	if s.color {
		prefix = "\x1b[" + colors[i%len(colors)] + "m" + prefix + "\x1b[0m"
	}
	_, _ = fmt.Fprintf(s.out, "%s%s\n", prefix, line) // there is nowhere to report a write error
}

func (s *stream) text(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _ = io.WriteString(s.out, text)
}

// prefixer is a writer that splits a node's output into lines, and passes each to the launcher's
// merged output with the node's name in front. It keeps the last non-blank line for error messages.
type prefixer struct {
	stream *stream
	index  int
	name   string

	mu   sync.Mutex // guards the unfinished line (rest) and the last line (last)
	rest []byte
	last string
}

// Write accepts output in pieces of any size. It never fails.
func (p *prefixer) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rest = append(p.rest, b...)
	for {
		end := bytes.IndexByte(p.rest, '\n')
		cut := end + 1
		if end < 0 {
			if len(p.rest) < maxLine {
				return len(b), nil
			}
			end, cut = maxLine, maxLine
		}
		p.put(p.rest[:end])
		p.rest = p.rest[cut:]
	}
}

func (p *prefixer) put(line []byte) {
	line = bytes.TrimRight(line, "\r")
	if len(bytes.TrimSpace(line)) > 0 {
		p.last = string(line)
	}
	p.stream.line(p.index, p.name, line)
}

func (p *prefixer) flush() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.rest) > 0 {
		p.put(p.rest)
		p.rest = nil
	}
}

func (p *prefixer) lastLine() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last
}

// process is one incarnation of a node.
type process struct {
	cmd     *exec.Cmd
	stdin   io.Closer
	out     *prefixer
	started time.Time
	// ended is closed when the process has exited. Its exit status (code and how) may be read only
	// after that.
	ended chan struct{}
	code  int
	how   string
}

// startProcess starts binary with args and env, and sends its output to out. Closing the process's
// standard input asks it to leave the cluster.
func startProcess(binary string, args, env []string, out *prefixer) (*process, error) {
	p := &process{cmd: exec.Command(binary, args...), out: out, started: time.Now(), ended: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr, p.cmd.Env = out, out, env
	// Don't wait for a grandchild that keeps the pipes open.
	p.cmd.WaitDelay = 2 * time.Second
	stdin, err := p.cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", out.name, err)
	}
	p.stdin = stdin
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", out.name, err)
	}
	go p.wait()
	return p, nil
}

func (p *process) wait() {
	err := p.cmd.Wait()
	p.out.flush()
	p.code = p.cmd.ProcessState.ExitCode() // -1: killed by a signal
	p.how = p.cmd.ProcessState.String()
	if err != nil && p.code == 0 && !errors.Is(err, exec.ErrWaitDelay) {
		p.how = err.Error()
	}
	close(p.ended)
}

func (p *process) askToLeave() { _ = p.stdin.Close() }

func (p *process) kill() { _ = p.cmd.Process.Kill() }
