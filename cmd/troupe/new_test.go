package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
)

// folders matches the relative folders in go.work: its modules, and the targets of its pins.
var folders = regexp.MustCompile(`(?m)(^\t|=> )(\.\S*)$`)

// The skeleton is built against this repository, in a workspace with the same modules, so that it
// needs no network.
func TestANewServiceWorks(t *testing.T) {
	short.Skip(t, "it runs the compiler")
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, service{Module: "example.com/shop", Name: "shop"}.write(dir))
	repository, err := filepath.Abs("../..")
	require.NoError(t, err)
	here, err := os.ReadFile(filepath.Join(repository, "go.work"))
	require.NoError(t, err)
	work := folders.ReplaceAllString(string(here), fmt.Sprintf("${1}%q", repository+"/$2")) + fmt.Sprintf("\nuse %q\n", dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.work"), []byte(work), 0o644))
	sums, err := os.ReadFile(filepath.Join(repository, "go.work.sum"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.work.sum"), sums, 0o644))
	troupe, err := os.Executable() // with asProgram, the test binary runs main
	require.NoError(t, err)
	for _, args := range [][]string{{"gofmt", "-l", "."}, {"go", "vet", "."}, {troupe, "vet"}, {"go", "test", "."}} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOWORK="+filepath.Join(dir, "go.work"), asProgram+"=1")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s: %s", args, out)
		require.NotContains(t, string(out), ".go\n", "gofmt -l lists files")
	}
}

func TestNewCreatesAProjectUnlessTheNameIsTakenOrInvalid(t *testing.T) {
	t.Chdir(t.TempDir())
	require.Contains(t, enter(nil, "troupe new example.com/shop"), "cd shop\n")
	module, err := os.ReadFile("shop/go.mod")
	require.NoError(t, err)
	require.Equal(t, "module example.com/shop\n\ngo 1.27\n", string(module))
	files, err := filepath.Glob("shop/*")
	require.NoError(t, err)
	require.Len(t, files, 12)
	require.FileExists(t, "shop/.gitignore")
	require.Contains(t, enter(nil, "troupe new shop"), "file exists; choose another name, or another place\nexit status 1\n")
	require.Contains(t, enter(nil, "troupe new ../Shop"), "want a lower-case letter")
	require.Contains(t, enter(nil, "troupe new .."), "want a lower-case letter")
}

func TestNewWritesOnlyValidModulePaths(t *testing.T) {
	for arg, want := range map[string]string{
		"./shop": "shop", "shop/": "shop", "https://example.com/me/shop": "example.com/me/shop",
		"https://example.com/me/shop.git": "example.com/me/shop", "example.com/log": "example.com/log",
		`.\shop`: "shop", "http://example.com/shop": "example.com/shop", "example.com/shop.git": "example.com/shop",
	} {
		t.Chdir(t.TempDir())
		require.Contains(t, enter(nil, "troupe new "+arg), "Created the service")
		require.Contains(t, readText(t, filepath.Base(want), "go.mod"), "module "+want+"\n")
	}
	t.Chdir(t.TempDir())
	for _, arg := range []string{"../shop", "/srv/shop", "~/shop", `C:\src\shop`, "git@example.com:me/shop", "git@example.com:me/shop.git", "log", "go", "work",
		"net/http", "database/sql", "math/rand/v2", "cmd/vet", "syscall/js", "arena"} {
		require.Contains(t, enter(nil, "troupe new "+arg), "a module path such as example.com/")
	}
	created, err := os.ReadDir(".")
	require.NoError(t, err)
	require.Empty(t, created)
}

func TestANewServiceIsNamedAfterItsExecutable(t *testing.T) {
	for module, name := range map[string]string{
		"example.com/shop/v2": "shop", "shop/v10": "shop", "example.com/log/v2": "log", "example.com/shop/v1": "v1", "v2": "v2",
		"example.com/My_Shop/v2": "my-shop", "example.com/v2": "example-com", "example.com/3d/v2": "v2",
		"net/shop": "shop", "cmd/shop": "shop", "database": "database",
	} {
		t.Chdir(t.TempDir())
		require.Contains(t, enter(nil, "troupe new "+module), "cd "+name+"\n")
		require.Contains(t, readText(t, name, "go.mod"), "module "+module+"\n")
		require.Contains(t, readText(t, name, "main.go"), `"`+name+`"`)
	}
}

func TestANewServiceIgnoresItsExecutable(t *testing.T) {
	for module, executable := range map[string]string{"shop": "shop", "example.com/shop/v2": "shop", "example.com/v1": "v1", "v2": "v2"} {
		t.Chdir(t.TempDir())
		require.Contains(t, enter(nil, "troupe new "+module), "Created the service")
		for _, file := range []string{".gitignore", ".dockerignore"} {
			require.Contains(t, readText(t, executable, file), "/"+executable+"\n/"+executable+".exe\n")
		}
	}
}

func TestTheStopBudgetOfANewServiceFitsItsGracePeriod(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, service{Module: "shop", Name: "shop"}.write(dir))
	seconds := func(file, pattern string) int {
		text, err := os.ReadFile(filepath.Join(dir, file))
		require.NoError(t, err)
		match := regexp.MustCompile(pattern).FindSubmatch(text)
		require.NotNil(t, match, "%s lacks %s", file, pattern)
		n, err := strconv.Atoi(string(match[1]))
		require.NoError(t, err)
		return n
	}
	budget := seconds("Dockerfile", `(?m)^ENV TROUPE_SYSTEM_STOP_BUDGET=(\d+)s$`)
	require.Equal(t, budget, seconds("README.md", `gives a node (\d+) s`))
	for _, file := range []string{"Dockerfile", "README.md"} {
		require.Equal(t, budget+5, seconds(file, `--stop-timeout (\d+)`), file)
	}
	require.Equal(t, budget+5, seconds("compose.yaml", `stop_grace_period: (\d+)s`))
	require.Equal(t, budget+5, seconds("kubernetes/base/deployment.yaml", `terminationGracePeriodSeconds: (\d+)`))
}

// Without a requirement, go mod tidy would take the latest driver, which may not fit the skeleton.
func TestANewServiceRequiresEveryModuleAtTheVersionOfTheCommand(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, service{Module: "shop", Name: "shop", Version: "v0.3.0"}.write(dir))
	module, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	require.NoError(t, err)
	for _, folder := range []string{"", "/httpapi", "/persistence/postgres", "/persistence/sqlite"} {
		require.Contains(t, string(module), "\tgithub.com/troupe-go/troupe"+folder+" v0.3.0\n")
	}
}
