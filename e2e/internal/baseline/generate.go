package baseline

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// BuildGenerated runs the tree's "troupe new NAME", and compiles the generated service with the
// tree's version of Troupe. It writes the program to the file executable.
func (tree Tree) BuildGenerated(t *testing.T, name, executable string) {
	t.Helper()
	dir := t.TempDir()
	outputOf(t, dir, nil, tree.Build(t, "cmd/troupe", ""), "new", name)
	files, err := filepath.Glob(filepath.Join(dir, name, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	files = slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_test.go") })
	// Given files instead of a package, go ignores the service's go.mod, and resolves the imports in
	// the tree's workspace. So nothing has to be downloaded.
	env := []string{"GOWORK=" + tree.Folder("go.work"), "PWD=" + string(tree)}
	outputOf(t, string(tree), env, append([]string{"go", "build", "-buildvcs=false", "-o", executable}, files...)...)
}
