package multinode

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
)

// Program specifies the executable, arguments and environment of a process.
type Program struct {
	// Path is the executable, or a name in PATH. Default: the main function that TestMain passes
	// to [Main], which needs no build and shares the test's race detector.
	Path string
	// Args are the arguments, without the name of the program.
	Args []string
	// Env lists environment variables as "KEY=value". They override the variables inherited from
	// the test, and those set by this package and by [Cluster.Setenv].
	Env []string
	// Dir is the working directory. Default: the test's.
	Dir string
	// Stdout receives the standard output, which [Process.Line] and the failure report then don't
	// see. Default nil: the kit keeps the output.
	Stdout io.Writer
}

// Self returns a Program that runs the main function of the package under test with the given
// arguments. TestMain must call [Main].
func Self(args ...string) Program { return Program{Args: args} }

// mainVariable is set in a process that runs the function passed to Main.
const mainVariable = "TROUPE_MULTINODE_MAIN"

// Main lets the test binary stand in for the program under test. It calls main in a process
// that was started as [Self], and otherwise runs the tests: a [testing.M], or a value that wraps one.
//
//	func TestMain(m *testing.M) { multinode.Main(m, main) }
func Main(tests interface{ Run() int }, main func()) {
	if os.Getenv(mainVariable) != "" {
		main()
		return
	}
	tests.Run() // package testing exits with its result when TestMain returns
}

// Build compiles a main package with the flags of go build, and returns the path of the executable,
// which lasts until the test ends. To build another version, pass "-C" and its folder first.
func Build(t testing.TB, pkg string, flags ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	if runtime.GOOS == "windows" {
		path += ".exe"
	}
	cmd := exec.CommandContext(t.Context(), "go", slices.Concat([]string{"build"}, flags, []string{"-o", path, pkg})...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("multinode: %v: %v\n%s", cmd, err, out)
	}
	return path
}

// command returns the command that runs p, with the additional environment variables env.
func (p Program) command(env []string) (*exec.Cmd, error) {
	path, marker := p.Path, ""
	if path == "" {
		var err error
		if path, err = os.Executable(); err != nil {
			return nil, err
		}
		marker = "1"
	}
	cmd := exec.Command(path, p.Args...)
	cmd.Dir = p.Dir
	// By default the race detector sleeps for a second at exit.
	own := []string{"GORACE=atexit_sleep_ms=0 " + os.Getenv("GORACE"), mainVariable + "=" + marker, nodeVariable + "="}
	cmd.Env = slices.Concat(cmd.Environ(), own, env, p.Env)
	return cmd, nil
}
