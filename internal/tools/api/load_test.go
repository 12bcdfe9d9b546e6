package api

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/golist"
)

func ours(importPath string) bool { return strings.HasPrefix(importPath+"/", module) }

// list returns the packages of all modules that users import.
func list(t *testing.T) (all []golist.Package) {
	t.Helper()
	packages, err := golist.List(root, "work")
	require.NoError(t, err)
	for _, p := range packages {
		if !private.MatchString(p.Module.Path) {
			all = append(all, p)
		}
	}
	return all
}

// loader type-checks the declarations of Troupe's packages from source.
// Other packages come from the compiler's export data.
type loader struct {
	fset     *token.FileSet
	sources  map[string]golist.Package
	checked  map[string]*types.Package
	compiled types.Importer
}

func newLoader(t *testing.T, all []golist.Package) *loader {
	l := &loader{fset: token.NewFileSet(), sources: map[string]golist.Package{}, checked: map[string]*types.Package{}}
	var others []string
	for _, p := range all {
		l.sources[p.ImportPath] = p
		for _, imported := range p.Imports {
			if !ours(imported) && !slices.Contains(others, imported) {
				others = append(others, imported)
			}
		}
	}
	var err error
	l.compiled, err = golist.Compiled(root, l.fset, others...)
	require.NoError(t, err)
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
