package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
)

// recordFile has the test that caught each mutant, from the root.
const recordFile = "internal/tools/mutants/caught.txt"

const recordHead = `# The test that last caught each mutant. make mutants begins with it, and writes this file.
`

// record knows which test caught each mutant last time.
type record struct {
	path  string
	order []mutant

	mu sync.Mutex
	by map[string]killer // by mutant
}

// killer is a test that caught a mutant.
type killer struct{ pkg, test string }

// readRecord reads the record of a tree. A tree without one has an empty record.
func readRecord(root string) (*record, error) {
	r := &record{path: filepath.Join(root, filepath.FromSlash(recordFile)), order: all(), by: map[string]killer{}}
	text, err := os.ReadFile(r.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		words := strings.Fields(line)
		if len(words) != 3 {
			return nil, fmt.Errorf("%s: %q isn't a mutant, a package and a test", recordFile, line)
		}
		r.by[words[0]] = killer{words[1], words[2]}
	}
	return r, nil
}

// hint returns the check of m that caught it last time, and the part of it that runs only
// the test that did.
func (r *record) hint(m mutant) (whole, part check, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	by, ok := r.by[m.name]
	if !ok {
		return check{}, check{}, false
	}
	for _, c := range m.checks {
		if picks, err := regexp.Compile(c.picks()); err == nil && c.pkg() == by.pkg && picks.MatchString(by.test) {
			return c, c.only(by.test), true
		}
	}
	return check{}, check{}, false
}

// note remembers which test caught m, and writes the file at once: what an interrupted run
// has found is kept.
func (r *record) note(m mutant, by killer) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if by.test == "" || r.by[m.name] == by {
		return nil
	}
	r.by[m.name] = by
	var out bytes.Buffer
	out.WriteString(recordHead)
	for _, m := range r.order {
		if by, ok := r.by[m.name]; ok {
			fmt.Fprintln(&out, m.name, by.pkg, by.test)
		}
	}
	return os.WriteFile(r.path, out.Bytes(), 0o644)
}
