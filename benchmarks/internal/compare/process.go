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

// RunTime is the timeout for one benchmark run, so that a hung run is reported as an error.
const RunTime = 5 * time.Minute

// Run re-executes this program with args, adding env to its environment. It returns the [Figures]
// that the child process prints with [Report].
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

// Report prints f as JSON to standard output, where [Run] in the parent process reads it.
func Report(f Figures) error { return json.NewEncoder(os.Stdout).Encode(f) }

// Start re-executes this program as a server, with args and the extra environment variables env. It
// returns the address that the child passes to [Serve], and a function that stops the child and
// waits for it to exit.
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
		_ = stdin.Close() // the server exits when its input is closed
		_ = server.Wait() // the exit code doesn't matter
	}
	where, err = bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		stop()
		return "", nil, fmt.Errorf("%q: %w", args, err)
	}
	return strings.TrimSpace(where), stop, nil
}

// Serve reports this server's address, where, to the parent process that called [Start]. It then
// blocks until the parent stops the server or exits.
func Serve(where string) {
	_, _ = fmt.Fprintln(os.Stdout, where)       // the parent stops this process if its read fails
	_, _ = bufio.NewReader(os.Stdin).ReadByte() // blocks until the parent closes the pipe
}
