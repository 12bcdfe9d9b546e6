//go:build linux

// Package manual tests the manual: it builds the programs that the pages show, enters the pages' commands, and
// compares the output.
package manual

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var programs = flag.String("programs", "", "build and run the programs of the pages whose paths match this pattern, such as .; needs bash and curl")

// patience keeps a slow machine from causing a timeout or a failover that no page asks for.
var patience = []string{"TROUPE_SYSTEM_ASK_TIMEOUT=2m", "TROUPE_CLUSTER_HEARTBEAT_ACCEPTABLE_PAUSE=2m"}

// prebuilt replaces the go commands of a page by the program that was built from the page. A second build follows
// an edit, so it really compiles. TestTutorials runs the real commands.
const prebuilt = `go() {
	case "$1 $2" in
	"mod init" | "mod tidy") ;;
	"install "*) command go build -o "$PWD/bin/" "${2%@*}" && PATH="$PWD/bin:$PATH" ;;
	"run .") "$PROGRAM" "${@:3}" ;;
	"build -o") if [ -L "$3" ]; then rm "$3" && command go "$@"; else ln -sf "$PROGRAM" "$3"; fi ;;
	*) command go "$@" ;;
	esac
}`

// inWorkspace replaces the go commands that would download Troupe, for a page that begins with troupe new. Without
// its go.mod, the generated folder belongs to the test's module, which uses the repository's source.
const inWorkspace = `go() {
	case "$1 $2" in
	"install "*) command go build -o "$PWD/bin/" "${2%@*}" && PATH="$PWD/bin:$PATH" ;;
	"mod tidy") rm -f go.mod ;;
	*) command go "$@" ;;
	esac
}`

// Every page that shows a file is a complete program, and prints what the page says.
func TestProgramsPrintWhatTheirPagesShow(t *testing.T) {
	if *programs == "" {
		t.Skip("takes a minute: pass -programs .")
	}
	module := t.TempDir()
	env := slices.Concat(environment(), patience, newModule(t, module))
	folder := func(p page) string { return strings.NewReplacer("../", "", "/", "-", ".md", "").Replace(p.name) }
	pages := pagesWithFiles(t, regexp.MustCompile(*programs))
	for _, p := range pages {
		require.NoError(t, os.Mkdir(filepath.Join(module, folder(p)), 0o755))
		if !p.generates() {
			p.writeFiles(t, filepath.Join(module, folder(p)))
		}
	}
	if slices.ContainsFunc(pages, func(p page) bool { return !p.generates() }) {
		build := exec.Command("go", "build", "-ldflags=-s -w", "-o", "bin/", "./...")
		build.Dir, build.Env = module, env
		out, err := build.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}

	for _, p := range pages {
		t.Run(folder(p), func(t *testing.T) {
			t.Parallel()
			program := []string{"PROGRAM=" + filepath.Join(module, "bin", folder(p))}
			enter := startShell(t, filepath.Join(module, folder(p)), slices.Concat(env, p.env, program))
			goCommand := prebuilt
			if p.generates() {
				goCommand = inWorkspace
			}
			_, ok := enter(goCommand)
			require.True(t, ok)
			p.follow(t, enter)
		})
	}
}

func pagesWithFiles(t *testing.T, wanted *regexp.Regexp) (pages []page) {
	paths, err := filepath.Glob(docs + "/*/*.md")
	require.NoError(t, err)
	addresses := newAddresses()
	for _, path := range append(paths, docs+"/../README.md") {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		name := strings.TrimPrefix(path, docs+"/")
		if fileBlock.Match(text) && wanted.MatchString(name) {
			pages = append(pages, readPage(t, name, addresses))
		}
	}
	require.NotEmpty(t, pages, "no page with a program matches -programs")
	return pages
}

// newModule creates a user's module outside the repository, and returns the environment for the go
// command. The module finds Troupe through its own workspace file. A replace directive would give
// Troupe a version, and the build cache would then have none of its packages.
func newModule(t *testing.T, dir string) (env []string) {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	work, err := os.ReadFile(filepath.Join(root, "go.work"))
	require.NoError(t, err)
	sums, err := os.ReadFile(filepath.Join(root, "go.work.sum"))
	require.NoError(t, err)
	absolute := regexp.MustCompile(`(?m)(^\t|=> )\.`).ReplaceAllString(string(work), "${1}"+root)
	for name, text := range map[string]string{
		"go.mod": "module example.com/manual\n\ngo 1.27.0\n", "go.work": absolute + "\nuse .\n", "go.work.sum": string(sums),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return []string{"GOWORK=" + filepath.Join(dir, "go.work"), "GOPROXY=off", "GOFLAGS=" + os.Getenv("GOFLAGS") + " -trimpath -buildvcs=false"}
}
