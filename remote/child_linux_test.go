package remote_test

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// childProcess is a second copy of this test program that runs a single test. The tests don't use
// testkit/multinode for this, because it depends on package remote: Go would compile it and
// package cluster a second time for this test program.
type childProcess struct {
	t      *testing.T
	cmd    *exec.Cmd
	stdin  io.WriteCloser
	output *os.File       // receives both the standard output and the standard error
	lines  *bufio.Scanner // reads output
}

// startChild runs the named test in a new process, with env added to the environment. The process
// is killed when the calling test ends.
func startChild(t *testing.T, test string, env ...string) *childProcess {
	t.Helper()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer w.Close() // the child has its own copy, so r reaches its end when the child exits
	t.Cleanup(func() { _ = r.Close() })

	cmd := exec.Command(os.Args[0], "-test.run=^"+test+"$", "-test.v")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), w, w
	// Without this signal, a frozen child would remain forever if the test program crashed.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	c := &childProcess{t: t, cmd: cmd, stdin: stdin, output: r, lines: bufio.NewScanner(r)}
	t.Cleanup(c.kill)
	return c
}

// line waits for the next line of output that matches pattern, and returns the first group.
func (c *childProcess) line(pattern string) string {
	c.t.Helper()
	want := regexp.MustCompile(pattern)
	require.NoError(c.t, c.output.SetReadDeadline(time.Now().Add(wait)))
	for c.lines.Scan() {
		c.t.Log("child:", c.lines.Text())
		if match := want.FindStringSubmatch(c.lines.Text()); match != nil {
			return match[1]
		}
	}
	c.t.Fatalf("the child has written no line %#q (read error: %v)", pattern, c.lines.Err())
	return ""
}

// wait logs the remaining output, and returns the exit code once the process has exited.
func (c *childProcess) wait() int {
	c.t.Helper()
	require.NoError(c.t, c.output.SetReadDeadline(time.Now().Add(wait)))
	for c.lines.Scan() {
		c.t.Log("child:", c.lines.Text())
	}
	if err := c.lines.Err(); err != nil {
		c.t.Errorf("reading until the child exits: %v", err)
		_ = c.cmd.Process.Kill() // otherwise Wait could block forever
	}
	_ = c.cmd.Wait() // ProcessState has the result
	return c.cmd.ProcessState.ExitCode()
}

// kill sends SIGKILL and waits for the process to exit, unless the test has already waited for it.
func (c *childProcess) kill() {
	c.t.Helper()
	if c.cmd.ProcessState == nil {
		_ = c.cmd.Process.Kill() // it may have exited by itself
		c.wait()
	}
}
