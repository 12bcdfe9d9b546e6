package main

import (
	"bytes"
	"fmt"
	"go/format"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// mutant is a deliberate bug, expressed as one text replacement in one source file.
type mutant struct {
	name   string // short name of the bug; the function all adds the prefix "area/"
	file   string // path of the file to change, relative to the repository root
	old    string // source text to replace; must occur exactly once in the file
	new    string // faulty source text that replaces the original
	breaks string // the failure that the bug causes; printed if no test catches it
	checks []check
}

// check is a go test command that is expected to fail when a mutant is applied. Its time limit
// covers running the test binary, but not building it.
type check struct {
	args  string
	limit time.Duration
}

// String returns the command line.
func (c check) String() string { return "go test " + c.args }

// pkg returns the folder of the package that c tests, without the leading "./".
func (c check) pkg() string {
	for arg := range strings.FieldsSeq(c.args) {
		if p, ok := strings.CutPrefix(arg, "./"); ok {
			return p
		}
	}
	return ""
}

// area groups the mutants of one component or protocol. Its checks are the default for mutants that
// list none of their own.
type area struct {
	name    string
	checks  []check
	mutants []mutant
}

// all returns the mutants of all areas. It prefixes each name with the area, and fills in the
// area's default checks.
func all() []mutant {
	var out []mutant
	for _, a := range []area{membership, roll, heartbeat, lifeline, decoders, downing, expulsion, removal, proof, lease, singleton, sharding, backups, saves, hooks, leaseFailover, bridging, persistence, gather, postgres, cassandra, overload, loadshed, saga, feed, outbox, reading, followers, stream} {
		for _, m := range a.mutants {
			m.name = a.name + "/" + m.name
			if len(m.checks) == 0 {
				m.checks = nearest(a.checks, m.file)
			}
			out = append(out, m)
		}
	}
	return out
}

// nearest returns checks reordered so that the tests of the package that contains file run first.
// They build fastest, and are the most likely to catch a mutant in that file.
func nearest(checks []check, file string) []check {
	own := func(c check) int {
		if c.pkg() == path.Dir(file) {
			return 0
		}
		return 1
	}
	return slices.SortedStableFunc(slices.Values(checks), func(a, b check) int { return own(a) - own(b) })
}

// picked returns the mutants in list whose names match pattern.
func picked(list []mutant, pattern *regexp.Regexp) []mutant {
	return slices.DeleteFunc(slices.Clone(list), func(m mutant) bool { return !pattern.MatchString(m.name) })
}

// plant returns the path of m's source file under root, and the file's contents with the mutation
// applied. It doesn't modify the file.
func (m mutant) plant(root string) (path string, text []byte, err error) {
	path = filepath.Join(root, filepath.FromSlash(m.file))
	original, err := os.ReadFile(path)
	if err != nil {
		return "", nil, fmt.Errorf("mutant %s: %w", m.name, err)
	}
	switch n := bytes.Count(original, []byte(m.old)); {
	case m.old == m.new:
		return "", nil, fmt.Errorf("mutant %s changes nothing", m.name)
	case n != 1:
		return "", nil, fmt.Errorf("mutant %s: its text occurs %d times in %s instead of once; adapt it to the current code:\n%s", m.name, n, m.file, m.old)
	}
	text = bytes.Replace(original, []byte(m.old), []byte(m.new), 1)
	switch formatted, err := format.Source(text); {
	case err != nil:
		return "", nil, fmt.Errorf("mutant %s isn't valid Go: %w", m.name, err)
	case !bytes.Equal(formatted, text):
		return "", nil, fmt.Errorf("mutant %s isn't formatted with gofmt", m.name)
	}
	return path, text, nil
}
