package baseline

import (
	"bytes"
	"cmp"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const modulePath = "github.com/troupe-go/troupe"

var earlier = flag.String("baseline.commit", "", "the commit of the release to update from; default: the newest release")

// Tree is the root folder of a copy of Troupe's source code.
type Tree string

// Working returns the root of the current git checkout.
func Working(t *testing.T) Tree {
	t.Helper()
	return resolve(t, outputOf(t, ".", nil, "git", "rev-parse", "--show-toplevel"))
}

// Released copies the newest release, or the release that -baseline.commit names, to a temporary
// folder.
func Released(t *testing.T) Tree {
	t.Helper()
	line, err := os.ReadFile(Working(t).Folder("api/baseline"))
	if err != nil {
		t.Fatal(err)
	}
	commit := cmp.Or(*earlier, strings.TrimSpace(string(line)))
	root := string(Working(t))
	if exec.Command("git", "-C", root, "cat-file", "-e", commit+"^{commit}").Run() != nil {
		t.Fatalf("this checkout lacks the release %s: run git fetch --unshallow", commit)
	}
	archive, tree := filepath.Join(t.TempDir(), "release.tar"), t.TempDir()
	outputOf(t, root, nil, "git", "archive", "-o", archive, commit)
	outputOf(t, tree, nil, "tar", "-xf", archive)
	return resolve(t, tree)
}

func resolve(t *testing.T, folder string) Tree {
	t.Helper()
	folder, err := filepath.EvalSymlinks(folder)
	if err != nil {
		t.Fatal(err)
	}
	return Tree(folder)
}

// Folder converts name, a slash-separated path relative to the tree's root, to a full file path.
func (tree Tree) Folder(name string) string {
	return filepath.Join(string(tree), filepath.FromSlash(name))
}

// Build compiles the program in a folder of the tree, with version in its variable main.version,
// and returns the path of the executable. Build fails if one of Troupe's packages comes from
// outside the tree. With -trimpath in GOFLAGS, all trees share the compiled packages that they have
// in common.
func (tree Tree) Build(t *testing.T, folder, version string) string {
	t.Helper()
	dir, executable := tree.Folder(folder), filepath.Join(t.TempDir(), filepath.Base(folder))
	env := []string{"GOWORK=" + tree.Folder("go.work"), "PWD=" + dir}
	// A build of an installed Troupe reports its release version in the handshake. Link a version
	// in, to test that the other release accepts it.
	link := "-ldflags=-X=main.version=" + version + " -X=" + modulePath + "/internal/base/release.linked=v0.0.0-20260101000000-0123456789ab"
	outputOf(t, dir, env, "go", "build", "-buildvcs=false", link, "-o", executable, ".")

	for line := range strings.Lines(outputOf(t, dir, env, "go", "list", "-buildvcs=false", "-deps", "-f", "{{.ImportPath}} {{.Dir}}", ".")) {
		pkg, source, _ := strings.Cut(strings.TrimSpace(line), " ")
		if strings.HasPrefix(pkg+"/", modulePath+"/") && source != tree.Folder(strings.TrimPrefix(pkg, modulePath)) {
			t.Fatalf("version %s was compiled from %s, outside %s", version, source, tree)
		}
	}
	return executable
}

// BuildCopy copies the program in the current folder into the tree of a release, and builds it there
// like [Tree.Build]. So the program may use only the API that both versions have, except in
// files that the copy replaces: each path in replacements overwrites the file with the same base name.
func (tree Tree) BuildCopy(t *testing.T, version string, replacements ...string) string {
	t.Helper()
	const folder = "e2e/copied" // in a module of the release
	if err := os.CopyFS(tree.Folder(folder), os.DirFS(".")); err != nil {
		t.Fatal(err)
	}
	for _, file := range replacements {
		if err := os.Rename(tree.Folder(folder+"/"+file), tree.Folder(folder+"/"+filepath.Base(file))); err != nil {
			t.Fatal(err)
		}
	}
	return tree.Build(t, folder, version)
}

// outputOf runs a command in dir and returns its standard output.
func outputOf(t *testing.T, dir string, env []string, command ...string) string {
	t.Helper()
	var complaints bytes.Buffer
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), env...), &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &complaints)
	}
	return strings.TrimSpace(string(out))
}
