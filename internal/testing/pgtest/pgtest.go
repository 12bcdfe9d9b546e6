package pgtest

import (
	"crypto/rand"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/troupe-go/troupe/internal/testing/servertest"
)

// urlVariable has the URL of the server, for tests and for processes that they start.
const urlVariable = "TROUPE_POSTGRES"

// Setup starts a server for the tests of a package, unless there is one, and returns the
// function that ends it. Call it from TestMain. If PostgreSQL isn't installed it does
// nothing.
func Setup() (stop func(), err error) {
	if CanStart() != nil || os.Getenv(urlVariable) != "" {
		return func() {}, nil
	}
	s, err := Start(Options{})
	if err != nil {
		return nil, err
	}
	return s.Stop, os.Setenv(urlVariable, s.URL("postgres"))
}

// CanStart returns an error if PostgreSQL isn't installed, so that there can be no private server.
func CanStart() error {
	_, err := find("initdb")
	return err
}

// Tests are the tests of a package that need a server. TestMain calls their Run.
type Tests struct{ *testing.M }

// Run runs the tests between [Setup] and the end of the server, and returns the exit code.
func (tests Tests) Run() int {
	stop, err := Setup()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer stop()
	return tests.M.Run()
}

// Database makes an empty database that is dropped when the test ends, and returns its
// URL.
func Database(t testing.TB) string {
	t.Helper()
	server := os.Getenv(urlVariable)
	if server == "" {
		if CanStart() == nil {
			t.Fatal("no server: call pgtest.Setup in TestMain")
		}
		servertest.Missing(t, "PostgreSQL (or a server's URL in "+urlVariable+")", servertest.Debian("postgresql"))
	}
	name := "test_" + strings.ToLower(rand.Text())
	query(t, server, "CREATE DATABASE "+name)
	t.Cleanup(func() { query(t, server, "DROP DATABASE IF EXISTS "+name+" WITH (FORCE)") })
	u, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	u.Path = "/" + name
	return u.String()
}

// query runs one statement with psql, which comes with the server, so this package needs
// no driver.
func query(t testing.TB, server, sql string) {
	t.Helper()
	psql, err := find("psql")
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(psql, "--no-psqlrc", "--quiet", "--command", sql, server).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", sql, err, strings.TrimSpace(string(out)))
	}
}
