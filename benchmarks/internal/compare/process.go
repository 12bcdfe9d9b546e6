package compare

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// RunTime limits one run, so that a run that hangs is reported.
const RunTime = 5 * time.Minute

// Run runs this program in a fresh process that prints its [Figures] with [Report]. env
// is added to the environment.
func Run(env []string, args ...string) (Figures, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), RunTime)
	defer cancel()
	process := exec.CommandContext(ctx, self, args...)
	process.Env = append(os.Environ(), env...)
	out, err := process.Output()
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%q: not done after %v", args, RunTime)
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil, fmt.Errorf("%q: %w\n%s", args, err, exit.Stderr)
	}
	var f Figures
	if err == nil {
		err = json.Unmarshal(out, &f)
	}
	if err != nil {
		return nil, fmt.Errorf("%q: %w", args, err)
	}
	return f, nil
}

// Report prints figures for the process that has called [Run].
func Report(f Figures) error { return json.NewEncoder(os.Stdout).Encode(f) }

// Start starts this program as a server, which says where it is with [Serve]. stop makes
// it exit, and waits for that.
func Start(env []string, args ...string) (where string, stop func(), err error) {
	self, err := os.Executable()
	if err != nil {
		return "", nil, err
	}
	server := exec.Command(self, args...)
	server.Stderr, server.Env = os.Stderr, append(os.Environ(), env...)
	stdin, err := server.StdinPipe()
	if err != nil {
		return "", nil, err
	}
	stdout, err := server.StdoutPipe()
	if err != nil {
		return "", nil, err
	}
	if err := server.Start(); err != nil {
		return "", nil, err
	}
	stop = func() {
		_ = stdin.Close() // makes it exit
		_ = server.Wait() // its exit code doesn't matter
	}
	where, err = bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		stop()
		return "", nil, fmt.Errorf("%q: %w", args, err)
	}
	return strings.TrimSpace(where), stop, nil
}

// Serve tells the process that has called [Start] where this one is, and returns when
// that process wants it to exit, or has ended.
func Serve(where string) {
	_, _ = fmt.Fprintln(os.Stdout, where)       // if it can't read that, it ends this process
	_, _ = bufio.NewReader(os.Stdin).ReadByte() // until the input is closed
}
