// Command troupe inspects and manages a running cluster from the shell. It sends requests to the
// management API of any node; see package management and docs/operate/cli.md.
package main

// The function commands returns a table of all subcommands, which drives parsing, help and shell
// completion. A subcommand is a function that receives a call, which holds the flags and the HTTP
// client. Most subcommands fetch one value of package adminapi through show, and supply only the
// code that fills a table, so all output formats are handled in one place. Text from the cluster
// passes through printable before it reaches a terminal. An error of type exit selects the exit
// code.
//
// Start reading with command.go, then call.go and cluster.go.

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"golang.org/x/tools/go/analysis/unitchecker"

	"github.com/troupe-go/troupe/cmd/troupe/internal/vet"
)

// Exit codes. Scripts depend on them.
const (
	exitOK          = 0
	exitFailed      = 1 // the node refused the request, or another error occurred
	exitUsage       = 2 // unknown command, wrong flag, or -yes is missing
	exitUnhealthy   = 3 // the command ran, and found a problem
	exitUnreachable = 4 // the node didn't answer
)

// exit is an error that sets the program's exit code.
type exit struct {
	code int
	error
}

func (e exit) Unwrap() error { return e.error }

func usage(format string, args ...any) error { return exit{exitUsage, fmt.Errorf(format, args...)} }

func unhealthy(format string, args ...any) error {
	return exit{exitUnhealthy, fmt.Errorf(format, args...)}
}

// failedCheck is like unhealthy, but also reports partial, the error of a check that is incomplete or
// couldn't be printed completely. partial may be nil. The finding decides the exit code.
func failedCheck(partial error, format string, args ...any) error {
	if partial == nil {
		return unhealthy(format, args...)
	}
	return unhealthy("%s; also, %v", fmt.Sprintf(format, args...), partial)
}

// shell holds the program's output streams, environment variables and HTTP transport, so that tests
// can replace them.
type shell struct {
	out, err io.Writer
	getenv   func(string) string
	http     http.RoundTripper
}

func main() {
	if calledByGoVet(os.Args[1:]) {
		unitchecker.Main(vet.Analyzers()...)
	}
	os.Exit(run(shell{os.Stdout, os.Stderr, os.Getenv, http.DefaultTransport}, os.Args[1:]))
}

func run(sh shell, args []string) int {
	err := execute(sh, args)
	if err == nil {
		return exitOK
	}
	lines := []string{err.Error()}
	if _, ok := errors.AsType[problems](err); ok {
		lines = strings.Split(err.Error(), "\n")
	}
	for _, line := range lines {
		fmt.Fprintln(sh.err, "troupe:", printable(line))
	}
	if e, ok := errors.AsType[exit](err); ok {
		return e.code
	}
	return exitFailed
}
