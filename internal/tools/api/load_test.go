package api

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// listed is the output of go list for a package.
type listed struct {
	ImportPath, Name, Dir, Export string
	GoFiles, Imports              []string
	Module                        struct{ Path string }
}

func ours(importPath string) bool { return strings.HasPrefix(importPath+"/", module) }

// list returns the packages of all modules that users import.
func list(t *testing.T) (all []listed) {
	t.Helper()
	for _, p := range goList(t, "-json=ImportPath,Name,Dir,GoFiles,Imports,Module", "work") {
		if !private.MatchString(p.Module.Path) {
			all = append(all, p)
		}
	}
	return all
}

// goList runs go list in the root of the repository.
func goList(t *testing.T, args ...string) (all []listed) {
	t.Helper()
	cmd := exec.Command("go", append([]string{"list"}, args...)...)
	cmd.Dir = root
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(t, err, stderr.String())
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p listed
		require.NoError(t, d.Decode(&p))
		all = append(all, p)
	}
	return all
}

// loader type-checks the declarations of Troupe's packages from source, which takes a small part
// of the time that compiling them takes. Other packages come from the compiler's export data.
type loader struct {
	fset     *token.FileSet
	sources  map[string]listed
	checked  map[string]*types.Package
	compiled types.Importer
}

func newLoader(t *testing.T, all []listed) *loader {
	l := &loader{fset: token.NewFileSet(), sources: map[string]listed{}, checked: map[string]*types.Package{}}
	args, exports := []string{"-export", "-json=ImportPath,Export"}, map[string]string{}
	for _, p := range all {
		l.sources[p.ImportPath] = p
		for _, imported := range p.Imports {
			if _, seen := exports[imported]; !seen && !ours(imported) {
				exports[imported] = ""
				args = append(args, imported)
			}
		}
	}
	for _, p := range goList(t, args...) {
		exports[p.ImportPath] = p.Export
	}
	l.compiled = importer.ForCompiler(l.fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	return l
}

// Import implements types.Importer.
func (l *loader) Import(path string) (*types.Package, error) {
	if !ours(path) {
		return l.compiled.Import(path)
	}
	if pkg := l.checked[path]; pkg != nil {
		return pkg, nil
	}
	var files []*ast.File
	for _, name := range l.sources[path].GoFiles {
		file, err := parser.ParseFile(l.fset, filepath.Join(l.sources[path].Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	pkg, err := (&types.Config{Importer: l, IgnoreFuncBodies: true}).Check(path, l.fset, files, nil)
	l.checked[path] = pkg
	return pkg, err
}
