// Package discovery_test runs a service from "troupe new" with -discovery database, on real
// processes that each have their own network namespace.
//
// Start reading with lab_test.go, then start_test.go.
package discovery_test

import (
	"flag"
	"log"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

var enabled = flag.Bool("discovery", false, "run the tests of discovery through the database; they need root, nft, ip and the git history")

// programsVariable names the folder in which all test processes find the compiled services.
const programsVariable = "DISCOVERY_PROGRAMS"

func TestMain(m *testing.M) {
	if os.Getenv(reportVariable) == "" {
		os.Exit(run(m))
	}
	if err := runReport(); err != nil {
		log.Fatal(err)
	}
}

func run(m *testing.M) int {
	if os.Getenv(programsVariable) == "" {
		dir, err := os.MkdirTemp("", "discovery")
		if err == nil {
			defer os.RemoveAll(dir)
			err = os.Setenv(programsVariable, dir)
		}
		if err != nil {
			log.Print(err)
			return 1
		}
	}
	return m.Run()
}

// build identifies the version of Troupe with which the service is generated and compiled.
type build string

const (
	working  build = "working"
	released build = "released"
)

func (b build) path() string { return filepath.Join(os.Getenv(programsVariable), string(b)) }

// compiling keeps parallel tests from compiling the same service.
var compiling sync.Mutex

func (b build) compileOnce(t *testing.T) {
	compiling.Lock()
	defer compiling.Unlock()
	if _, err := os.Stat(b.path()); err == nil {
		return
	}
	tree := baseline.Working
	if b == released {
		tree = baseline.Released
	}
	tree(t).BuildGenerated(t, "shop", b.path())
}

// isolated reports whether the test is running in a private network. If it isn't, isolated compiles
// the working build and any others, and runs the test again in such a network. The caller must then
// return.
func isolated(t *testing.T, others ...build) bool {
	if !*enabled {
		t.Skip("it starts real processes in network namespaces; run it with -discovery")
	}
	if drill.InPrivateNetwork() {
		return true
	}
	if err := pgtest.CanStart(); err != nil {
		t.Skip(err)
	}
	for _, b := range append(others, working) {
		b.compileOnce(t)
	}
	if err := drill.RerunInPrivateNetwork(t); err != nil {
		t.Skip("needs root, nft and ip: ", err)
	}
	return false
}
