// Command troupe shows and changes a running cluster from the shell. It sends requests to
// the management of any node; see package management and docs/operate/cli.md.
package main

// Read main.go, command.go, call.go, table.go, output.go, then the commands: cluster.go, events.go,
// actors.go, messages.go, shards.go, entities.go, singletons.go, ddata.go, registrations.go, persistence.go,
// projections.go, feeds.go, outboxes.go, sagas.go, log.go, node.go, health.go, doctor.go, profile.go, top.go, screen.go, resize_unix.go,
// resize_other.go, new.go, vet.go, local.go, lighthouse.go, akka.go.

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
	exitFailed      = 1 // the node refuses, or something else went wrong
	exitUsage       = 2 // unknown command, wrong flag, or -yes is missing
	exitUnhealthy   = 3 // the answer is there, and isn't good
	exitUnreachable = 4 // there is no answer
)

type exit struct {
	code int
	error
}

func (e exit) Unwrap() error { return e.error }

func usage(format string, args ...any) error { return exit{exitUsage, fmt.Errorf(format, args...)} }

func unhealthy(format string, args ...any) error {
	return exit{exitUnhealthy, fmt.Errorf(format, args...)}
}

// shell is what surrounds the program.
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
