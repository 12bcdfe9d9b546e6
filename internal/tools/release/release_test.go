package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const rootPath = "github.com/troupe-go/sample"

// sample is a repository with three levels: a root module, a driver, and a program that uses both.
type sample struct {
	*testing.T
	dir string
}

func newSample(t *testing.T) sample {
	s := sample{t, t.TempDir()}
	for name, value := range map[string]string{
		"GOWORK": "", "GOPROXY": "off", "GOSUMDB": "off", "GOFLAGS": "-modcacherw -buildvcs=false -trimpath", "GOMODCACHE": t.TempDir(), "CGO_ENABLED": "0",
		"GIT_CONFIG_GLOBAL": filepath.Join(t.TempDir(), "gitconfig"), "GIT_CONFIG_NOSYSTEM": "1",
	} {
		t.Setenv(name, value)
	}
	s.run("git", "init", "--quiet")
	s.run("git", "config", "--global", "user.name", "Test")
	s.run("git", "config", "--global", "user.email", "test@example.com")
	s.run("git", "config", "--global", "url.file://"+filepath.ToSlash(s.dir)+".insteadOf", "https://"+rootPath)
	s.commit(map[string]string{
		".gitignore":         "/dist/\n",
		"LICENSE":            "terms\n",
		"go.work":            "go 1.27.0\n\nuse (\n\t.\n\t./driver\n\t./examples\n)\n",
		"go.mod":             "module ROOT\n\ngo 1.27.0\n",
		"root.go":            "package sample\n\nconst Word = \"first\"\n",
		"cmd/troupe/main.go": "package main\n\nfunc main() {}\n",
		"driver/go.mod":      "module ROOT/driver\n\ngo 1.27.0\n\nrequire ROOT v0.0.0\n\nreplace ROOT => ..\n",
		"driver/driver.go":   "package driver\n\nimport \"ROOT\"\n\nconst Word = sample.Word\n",
		"examples/go.mod":    "module ROOT/examples\n\ngo 1.27.0\n\nrequire (\n\tROOT v0.0.0\n\tROOT/driver v0.0.0\n)\n",
		"examples/main.go":   "package main\n\nimport (\n\t\"os\"\n\n\t\"ROOT/driver\"\n)\n\nfunc main() { os.Stdout.WriteString(driver.Word) }\n",
	})
	return s
}

func (s sample) run(program string, args ...string) string {
	s.Helper()
	return s.runIn(s.dir, nil, program, args...)
}

func (s sample) runIn(dir string, env []string, program string, args ...string) string {
	s.Helper()
	out, err := command(dir, env, program, args...)
	require.NoError(s, err)
	return strings.TrimSpace(string(out))
}

func (s sample) write(files map[string]string) {
	for name, text := range files {
		name = filepath.Join(s.dir, name)
		require.NoError(s, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(s, os.WriteFile(name, []byte(strings.ReplaceAll(text, "ROOT", rootPath)), 0o644))
	}
}

func (s sample) commit(files map[string]string) {
	s.write(files)
	s.run("git", "add", ".")
	s.run("git", "commit", "--quiet", "-m", "change")
}

func (s sample) head() string { return s.run("git", "rev-parse", "HEAD") }

func (s sample) release(args ...string) (string, error) {
	var out strings.Builder
	err := run(s.dir, args, &out)
	return out.String(), err
}

func (s sample) mustRelease(args ...string) string {
	s.Helper()
	out, err := s.release(args...)
	require.NoError(s, err)
	return out
}

// fromGit is the environment of a user with an empty module cache who fetches from the repository.
func (s sample) fromGit() []string {
	return []string{"GOWORK=off", "GOPRIVATE=" + rootPath, "GOMODCACHE=" + s.TempDir()}
}

// requireInstalls checks what the program of a revision prints outside the checkout, and that the
// checksums in its go.sum are those of git's contents.
func (s sample) requireInstalls(revision, word string) {
	s.Helper()
	env := s.fromGit()
	require.Equal(s, word, s.runIn(s.TempDir(), env, "go", "run", rootPath+"/examples@"+revision))
	s.runIn(filepath.Join(s.dir, "examples"), env, "go", "mod", "tidy", "-diff")
}

func TestPinsMakeACommitInstallable(t *testing.T) {
	s := newSample(t)
	_, err := command(t.TempDir(), s.fromGit(), "go", "run", rootPath+"/examples@"+s.head())
	require.ErrorContains(t, err, "v0.0.0")

	s.mustRelease("pin")
	s.requireInstalls(s.head(), "first")
	require.Equal(t, "first", s.run("go", "run", "./examples"), "the workspace builds without a proxy")

	pinned := s.head()
	s.mustRelease("pin")
	require.Equal(t, pinned, s.head(), "current pins need no commit")

	s.commit(map[string]string{"root.go": "package sample\n\nconst Word = \"second\"\n"})
	changed := s.head()
	s.mustRelease("pin")
	require.Equal(t, changed, s.head(), "unchanged modules need no commit")
	s.requireInstalls(s.head(), "first")

	s.commit(map[string]string{"examples/more.go": "package main\n"})
	require.Equal(t, 1, strings.Count(s.mustRelease("pin"), "Committed: release: update the pins of examples"))
	require.Empty(t, s.run("git", "diff", changed, "HEAD", "--", "driver"))
	s.requireInstalls(s.head(), "second")
	require.Equal(t, "second", s.run("go", "run", "./examples"), "the workspace builds with two pins of one module")

	s.mustRelease("pin", "-all")
	s.requireInstalls(s.head(), "second")
	require.Equal(t, 2, strings.Count(s.run("git", "show", "HEAD:go.work"), "=>"), "go.work keeps no earlier pins")
}

func TestAVersionIsTaggedInOneCommitAndLaterPinsFollowIt(t *testing.T) {
	s := newSample(t)
	out := s.mustRelease("pin", "0.2.0")
	_, err := s.release("dist", "-platforms", "")
	require.ErrorContains(t, err, "create the tags")
	_, err = s.release("pin")
	require.ErrorContains(t, err, "would fall from v0.2.0", "a clone without the tags must not lower the pins")
	for line := range strings.Lines(out) {
		if strings.HasPrefix(line, "git tag ") {
			s.run("git", strings.Fields(line)[1:]...)
		}
	}
	require.Equal(t, "driver/v0.2.0\nexamples/v0.2.0\nv0.2.0", s.run("git", "tag", "--points-at", "HEAD"))
	s.requireInstalls("v0.2.0", "first")
	_, err = s.release("pin", "v0.1.9")
	require.ErrorContains(t, err, "the tag v0.2.0 exists")
	tagged := s.head()
	s.mustRelease("pin")
	require.Equal(t, tagged, s.head(), "unchanged modules stay pinned to their tags")

	s.commit(map[string]string{"root.go": "package sample\n\nconst Word = \"second\"\n"})
	s.mustRelease("pin", "-all")
	require.Contains(t, s.run("git", "show", "HEAD:driver/go.mod"), "v0.2.1-0.")
	s.requireInstalls(s.head(), "second")
}

func TestDistServesTheModulesAndTheCommand(t *testing.T) {
	s := newSample(t)
	s.mustRelease("pin")
	dist := filepath.Join(t.TempDir(), "with space")
	s.mustRelease("dist", "-o", dist, "-platforms", runtime.GOOS+"/"+runtime.GOARCH)

	env := []string{"GOWORK=off", "GOPROXY=" + proxy{folder: dist}.url(), "GOMODCACHE=" + t.TempDir()}
	require.Equal(t, "first", s.runIn(t.TempDir(), env, "go", "run", rootPath+"/examples@latest"))
	s.runIn(filepath.Join(s.dir, "examples"), env, "go", "mod", "tidy", "-diff")

	sums, err := os.ReadFile(filepath.Join(dist, "bin", "SHA256SUMS"))
	require.NoError(t, err)
	name := strings.Fields(string(sums))[1]
	binary, err := os.ReadFile(filepath.Join(dist, "bin", name))
	require.NoError(t, err)
	require.Equal(t, fmt.Sprintf("%x  %s\n", sha256.Sum256(binary), name), string(sums))
	require.Contains(t, s.run("go", "version", "-m", filepath.Join(dist, "bin", name)), s.head()[:12])
}

func TestRefusalsChangeNothing(t *testing.T) {
	s := newSample(t)
	for version, want := range map[string]string{"v1.2": "three numbers", "latest": "three numbers", "v2.0.0": "other import paths"} {
		_, err := s.release("pin", version)
		require.ErrorContains(t, err, want)
	}

	s.write(map[string]string{"root.go": "package sample\n"})
	_, err := s.release("pin")
	require.ErrorContains(t, err, "commit or stash")
	require.Equal(t, "M root.go", s.run("git", "status", "--porcelain"))
	s.run("git", "checkout", "root.go")
	s.write(map[string]string{"forgotten.go": "package sample\n"})
	_, err = s.release("pin")
	require.ErrorContains(t, err, "forgotten.go")

	s.commit(map[string]string{"examples/go.sum": "", "examples/more.go": "package main\n\nimport _ \"example.com/missing\"\n"})
	before := s.head()
	_, err = s.release("pin") // fails at the last level, after the driver's commit
	require.ErrorContains(t, err, "example.com/missing")
	require.Equal(t, before, s.head())
	require.Empty(t, s.run("git", "status", "--porcelain"))
}

func TestAPinThatARebaseHasOrphanedIsReported(t *testing.T) {
	s := newSample(t)
	s.mustRelease("pin")
	s.run("git", "checkout", "--quiet", "--orphan", "squashed")
	s.runIn(s.dir, []string{"GIT_COMMITTER_DATE=2090-01-01T00:00:00Z"}, "git", "commit", "--quiet", "-m", "everything")
	_, err := s.release("dist", "-platforms", "")
	require.ErrorContains(t, err, "run make pins")
	s.mustRelease("pin")
	s.mustRelease("dist", "-platforms", "")
}

func TestModulesThatUseOtherProductsMayStayOutsideTheWorkspace(t *testing.T) {
	s := newSample(t)
	for _, dir := range []string{"benchmarks/saga/dbos", "management/internal/prometheustest", "e2e/s3store"} {
		s.commit(map[string]string{dir + "/go.mod": "module ROOT/" + dir + "\n\ngo 1.27.0\n"})
	}
	s.mustRelease("pin")
}

func TestANewModuleIsNotOverlooked(t *testing.T) {
	s := newSample(t)
	s.commit(map[string]string{"extra/go.mod": "module ROOT/extra\n\ngo 1.27.0\n", "extra/extra.go": "package extra\n\nimport _ \"ROOT\"\n"})
	_, err := s.release("pin")
	require.ErrorContains(t, err, "go work use ./extra")

	s.commit(map[string]string{"go.work": "go 1.27.0\n\nuse (\n\t.\n\t./driver\n\t./examples\n\t./extra\n)\n"})
	_, err = s.release("pin")
	require.ErrorContains(t, err, `add "require `+rootPath+` v0.0.0"`)

	s.commit(map[string]string{"extra/go.mod": "module ROOT/extra\n\ngo 1.27.0\n\nrequire ROOT v0.0.0\n"})
	require.Contains(t, s.mustRelease("pin", "v0.1.0"), "git tag extra/v0.1.0 ")
}
