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

// urlVariable names the environment variable that passes the server's URL to tests and their child
// processes.
const urlVariable = "TROUPE_POSTGRES"

// Setup starts a server for the tests of a package, and returns a function that stops it. Call it
// from TestMain. It does nothing if TROUPE_POSTGRES is already set or PostgreSQL isn't installed.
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

// CanStart returns nil if a private server can be started, and an error if PostgreSQL isn't
// installed.
func CanStart() error {
	_, err := find("initdb")
	return err
}

// Tests wraps the testing.M of a package whose tests need a PostgreSQL server. Call [Tests.Run]
// from TestMain.
type Tests struct{ *testing.M }

// Run calls [Setup], runs the tests, stops the server, and returns the exit code.
func (tests Tests) Run() int {
	stop, err := Setup()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer stop()
	return tests.M.Run()
}

// Database creates an empty database and returns its URL. The database is dropped when the test
// ends.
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
