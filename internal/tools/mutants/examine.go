package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"
)

// verdict is the result for a mutant, or for a check on the unchanged code.
type verdict struct {
	caught bool
	by     check  // the check that caught it
	how    string // the test that failed, or what else happened
	took   time.Duration
	err    error // the mutant can't be planted, or doesn't compile
}

// maxBuild is how long building may take, in addition to the time limit of a check.
const maxBuild = 10 * time.Minute

// memoryMax bounds the address space of a process under test, in KiB: a mutant may well use up
// all memory. An etcd server maps 10 GiB.
const memoryMax = 12 << 20

// lab runs checks on a tree.
type lab struct {
	root    string
	scratch string // overlays, one for each mutant

	mu     sync.Mutex
	proven map[check]func() error // the checks that have run on the unchanged code
}

// sound returns an error unless a check passes on the unchanged code: there it would
// catch everything. Each check runs once.
func (l *lab) sound(ctx context.Context, c check) error {
	l.mu.Lock()
	f := l.proven[c]
	if f == nil {
		f = sync.OnceValue(func() error {
			v := l.run(ctx, c, "")
			if v.caught {
				return fmt.Errorf("%v fails without any mutant, in %s: fix that first", c, v.how)
			}
			return v.err
		})
		l.proven[c] = f
	}
	l.mu.Unlock()
	return f()
}

// examine plants a mutant and runs its checks until one catches it.
func (l *lab) examine(ctx context.Context, m mutant) verdict {
	start := time.Now()
	v := l.search(ctx, m)
	if v.err != nil {
		v.err = fmt.Errorf("mutant %s: %w", m.name, v.err)
	}
	v.took = time.Since(start)
	return v
}

func (l *lab) search(ctx context.Context, m mutant) verdict {
	overlay, err := l.overlay(m)
	if err != nil {
		return verdict{err: err}
	}
	for _, c := range m.checks {
		v := l.run(ctx, c, overlay)
		if v.caught {
			v.err = l.sound(ctx, c)
		}
		if v.caught || v.err != nil {
			return v
		}
	}
	return verdict{}
}

// overlay writes the mutant's file outside the tree, and returns the path of an overlay
// that replaces the original by it.
func (l *lab) overlay(m mutant) (string, error) {
	path, text, err := m.plant(l.root)
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(l.scratch, "mutant-")
	if err != nil {
		return "", err
	}
	planted := filepath.Join(dir, filepath.Base(path))
	replace, err := json.Marshal(map[string]map[string]string{"Replace": {path: planted}})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, errors.Join(os.WriteFile(planted, text, 0o600), os.WriteFile(overlay, replace, 0o600))
}

// run runs a check, with an overlay if there is one.
func (l *lab) run(ctx context.Context, c check, overlay string) verdict {
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, c.limit+maxBuild)
	defer cancel()
	args := []string{"-c", fmt.Sprintf(`ulimit -v %d 2>/dev/null; exec "$@"`, memoryMax), "sh",
		"go", "test", "-vet=off", "-failfast", "-timeout=" + c.limit.String()}
	if overlay != "" {
		args = append(args, "-overlay="+overlay)
	}
	cmd := exec.CommandContext(ctx, "sh", append(args, strings.Fields(c.args)...)...)
	cmd.Dir = l.root
	killTogether(cmd)
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	v := verdict{by: c, took: time.Since(start)}
	switch {
	case err == nil:
	case errors.Is(ctx.Err(), context.Canceled):
		v.err = context.Canceled
	case bytes.Contains(out, []byte("[build failed]")) || bytes.Contains(out, []byte("[setup failed]")):
		v.err = fmt.Errorf("it doesn't compile:\n%s", head(out))
	case bytes.Contains(out, []byte("[no tests to run]")) || !bytes.Contains(out, []byte("FAIL")):
		v.err = fmt.Errorf("%v didn't run: %w\n%s", c, err, head(out))
	default:
		v.caught, v.how = true, cmp.Or(cause(out), culprit(out), "failed")
	}
	if err == nil && bytes.Contains(out, []byte("[no tests to run]")) {
		v.err = fmt.Errorf("%v runs no test", c)
	}
	return v
}

var (
	failedTest  = regexp.MustCompile(`(?m)^--- FAIL: (\S+)`)
	runningTest = regexp.MustCompile(`(?m)^\trunning tests:\n\t\t([^/\s]+)`)
)

// culprit finds the first test that failed, or that still ran when the time was up.
func culprit(out []byte) string {
	for _, re := range []*regexp.Regexp{failedTest, runningTest} {
		if found := re.FindSubmatch(out); found != nil {
			return string(found[1])
		}
	}
	return ""
}

// cause says what happened if no test failed in the ordinary way.
func cause(out []byte) string {
	switch {
	case failedTest.Match(out):
		return ""
	case bytes.Contains(out, []byte("panic: test timed out")):
		return "no end"
	case bytes.Contains(out, []byte("out of memory")) || bytes.Contains(out, []byte("cannot allocate memory")):
		return "out of memory"
	case bytes.Contains(out, []byte("found unexpected goroutines")):
		return "goroutines left"
	case bytes.Contains(out, []byte("panic: ")) || bytes.Contains(out, []byte("fatal error: ")):
		return "panic"
	}
	return ""
}

// head returns the first lines of an output.
func head(out []byte) string {
	lines := strings.SplitAfterN(string(out), "\n", 21)
	return strings.Join(lines[:min(len(lines), 20)], "")
}
