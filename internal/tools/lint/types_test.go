package lint

import (
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"

	"github.com/troupe-go/troupe/internal/testing/golist"
)

// typeCheck type-checks the packages of the root module from source, in dependency order, and gives
// the files of the core and layered packages their types. Only the other imports are compiled. It
// ignores errors in our own packages, which the build reports.
func typeCheck(root string, all []*source) error {
	packages, err := golist.List(root, "-e", "-deps", "./...")
	if err != nil {
		return err
	}
	others := []string{"-e"}
	for _, p := range packages {
		if !within(p.ImportPath, module) {
			others = append(others, p.ImportPath)
		}
	}
	compiled, err := golist.Compiled(root, all[0].fset, others...)
	if err != nil {
		return err
	}
	byPath := map[string]*source{}
	for _, s := range all {
		byPath[s.path] = s
	}
	imports := treeImporter{map[string]*types.Package{}, compiled}
	for _, p := range packages {
		if within(p.ImportPath, module) {
			imports.checked[p.ImportPath] = checkTypes(p, byPath, imports)
		}
	}
	return nil
}

// treeImporter imports the packages that were checked from source, and others from export data.
type treeImporter struct {
	checked  map[string]*types.Package
	compiled types.Importer
}

func (i treeImporter) Import(path string) (*types.Package, error) {
	if pkg := i.checked[path]; pkg != nil {
		return pkg, nil
	}
	return i.compiled.Import(path)
}

func relative(importPath string) string {
	if importPath == module {
		return "."
	}
	return importPath[len(module)+1:]
}

func checkTypes(p golist.Package, byPath map[string]*source, imports types.Importer) *types.Package {
	var files []*ast.File
	var sources []*source
	var fset *token.FileSet
	for _, name := range p.GoFiles {
		if s := byPath[filepath.ToSlash(filepath.Join(relative(p.ImportPath), name))]; s != nil {
			files, sources, fset = append(files, s.ast), append(sources, s), s.fset
		}
	}
	if len(files) == 0 {
		return nil
	}
	dir := relative(p.ImportPath)
	info, needed := newInfo(), core(dir) || slices.Contains(layeredPackages, dir)
	config := types.Config{Importer: imports, IgnoreFuncBodies: !needed, Error: func(error) {}}
	pkg, _ := config.Check(p.ImportPath, fset, files, info)
	if needed {
		for _, s := range sources {
			s.info = info
		}
	}
	return pkg
}

func newInfo() *types.Info {
	return &types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
	}
}
