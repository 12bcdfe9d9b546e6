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

// verdict is the result of running tests against a mutant, or against the unchanged code.
type verdict struct {
	caught bool
	by     check  // the check that caught the mutant
	how    string // name of the failed test, or a cause such as "panic"
	took   time.Duration
	// err is set if the result is invalid, for example because the mutant doesn't apply or doesn't
	// compile.
	err error
}

// maxBuild is how long building may take, in addition to the time limit of a check.
const maxBuild = 10 * time.Minute

// memoryMax limits the address space of each test process, in KiB, because a mutant may allocate
// without bound. The limit is high because an etcd server maps 10 GiB.
const memoryMax = 12 << 20

// runner runs the checks of mutants against the source tree at root.
type runner struct {
	root    string
	scratch string // temporary folder for the mutants' overlay files

	mu sync.Mutex
	// Baselines memoises the result of running each check on the unchanged code.
	baselines map[check]func() error
}

// checkBaseline returns an error unless c passes on the unchanged code. A check that always fails
// would appear to catch every mutant. The result is cached, so each check runs this way at most
// once.
func (l *runner) checkBaseline(ctx context.Context, c check) error {
	l.mu.Lock()
	f := l.baselines[c]
	if f == nil {
		f = sync.OnceValue(func() error {
			v := l.run(ctx, c, "")
			if v.caught {
				return fmt.Errorf("%v fails without any mutant, in %s: fix that first", c, v.how)
			}
			return v.err
		})
		l.baselines[c] = f
	}
	l.mu.Unlock()
	return f()
}

// examine applies m and runs its checks in order, until one of them fails and thereby catches m.
func (l *runner) examine(ctx context.Context, m mutant) verdict {
	start := time.Now()
	v := l.search(ctx, m)
	if v.err != nil {
		v.err = fmt.Errorf("mutant %s: %w", m.name, v.err)
	}
	v.took = time.Since(start)
	return v
}

func (l *runner) search(ctx context.Context, m mutant) verdict {
	overlay, err := l.overlay(m)
	if err != nil {
		return verdict{err: err}
	}
	for _, c := range m.checks {
		v := l.run(ctx, c, overlay)
		if v.caught {
			v.err = l.checkBaseline(ctx, c)
		}
		if v.caught || v.err != nil {
			return v
		}
	}
	return verdict{}
}

// overlay writes the mutated source file to the scratch folder. It returns the path of a JSON file
// for "go test -overlay" that substitutes the mutated file for the original.
func (l *runner) overlay(m mutant) (string, error) {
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

// run executes c with the given overlay file, or on the unchanged code if overlay is empty.
func (l *runner) run(ctx context.Context, c check, overlay string) verdict {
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

// culprit returns the name of the first test that failed, or that was still running at the timeout,
// in the go test output out. It returns "" if there is none.
func culprit(out []byte) string {
	for _, re := range []*regexp.Regexp{failedTest, runningTest} {
		if found := re.FindSubmatch(out); found != nil {
			return string(found[1])
		}
	}
	return ""
}

// cause classifies go test output that has no "--- FAIL" line, for example as a timeout or a panic.
// It returns "" if there is such a line, or if the cause is unknown.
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

// head returns the first 20 lines of out.
func head(out []byte) string {
	lines := strings.SplitAfterN(string(out), "\n", 21)
	return strings.Join(lines[:min(len(lines), 20)], "")
}
