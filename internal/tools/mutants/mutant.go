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

// mutant is one mistake in one place.
type mutant struct {
	name   string // area/what-is-wrong
	file   string // from the root of the repository
	old    string // occurs once in the file
	new    string // replaces old
	breaks string // what it breaks, in a sentence
	checks []check
}

// check is a run of go test that should catch something. Its time limit starts with the
// test binary, so building doesn't count.
type check struct {
	args  string
	limit time.Duration
}

// String returns the command line.
func (c check) String() string { return "go test " + c.args }

// pkg returns the package of the check, without ./
func (c check) pkg() string {
	for arg := range strings.FieldsSeq(c.args) {
		if p, ok := strings.CutPrefix(arg, "./"); ok {
			return p
		}
	}
	return ""
}

// area is the mutants of one protocol, and the checks for mutants that don't name any.
type area struct {
	name    string
	checks  []check
	mutants []mutant
}

// all returns every mutant of the list, with its full name and its checks.
func all() []mutant {
	var out []mutant
	for _, a := range []area{membership, heartbeat, lifeline, downing, removal, proof, lease, singleton, sharding, leaseFailover, bridging, persistence, postgres, cassandra, overload, saga, feed, outbox, reading, stream} {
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

// nearest returns the checks with those of the file's own package first: they build
// fastest, and are the most likely to catch the mutant.
func nearest(checks []check, file string) []check {
	own := func(c check) int {
		if c.pkg() == path.Dir(file) {
			return 0
		}
		return 1
	}
	return slices.SortedStableFunc(slices.Values(checks), func(a, b check) int { return own(a) - own(b) })
}

// picked returns the mutants whose name matches.
func picked(list []mutant, pattern *regexp.Regexp) []mutant {
	return slices.DeleteFunc(slices.Clone(list), func(m mutant) bool { return !pattern.MatchString(m.name) })
}

// plant returns the path of the mutant's file, and its text with the mistake in it.
func (m mutant) plant(root string) (path string, text []byte, err error) {
	path = filepath.Join(root, filepath.FromSlash(m.file))
	sound, err := os.ReadFile(path)
	if err != nil {
		return "", nil, fmt.Errorf("mutant %s: %w", m.name, err)
	}
	switch n := bytes.Count(sound, []byte(m.old)); {
	case m.old == m.new:
		return "", nil, fmt.Errorf("mutant %s changes nothing", m.name)
	case n != 1:
		return "", nil, fmt.Errorf("mutant %s: its text occurs %d times in %s instead of once; adapt it to the current code:\n%s", m.name, n, m.file, m.old)
	}
	text = bytes.Replace(sound, []byte(m.old), []byte(m.new), 1)
	switch formatted, err := format.Source(text); {
	case err != nil:
		return "", nil, fmt.Errorf("mutant %s isn't valid Go: %w", m.name, err)
	case !bytes.Equal(formatted, text):
		return "", nil, fmt.Errorf("mutant %s isn't formatted with gofmt", m.name)
	}
	return path, text, nil
}
