package lint

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// listed is the output of go list for a package.
type listed struct {
	ImportPath string
	Export     string
	GoFiles    []string
}

// typeCheck type-checks the packages of the root module from source, in dependency order, and gives
// the files of the core and layered packages their types. Only the other imports are compiled. It
// ignores errors in our own packages, which the build reports.
func typeCheck(root string, all []*source) error {
	packages, err := goList(root, "-deps", "-json=ImportPath,GoFiles", "./...")
	if err != nil {
		return err
	}
	others := []string{"-export", "-json=ImportPath,Export"}
	for _, p := range packages {
		if !within(p.ImportPath, module) {
			others = append(others, p.ImportPath)
		}
	}
	compiled, err := goList(root, others...)
	if err != nil {
		return err
	}
	exports, byPath := map[string]string{}, map[string]*source{}
	for _, p := range compiled {
		exports[p.ImportPath] = p.Export
	}
	for _, s := range all {
		byPath[s.path] = s
	}
	lookup := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	imports := treeImporter{map[string]*types.Package{}, importer.ForCompiler(all[0].fset, "gc", lookup)}
	for _, p := range packages {
		if within(p.ImportPath, module) {
			imports.checked[p.ImportPath] = checkTypes(p, byPath, imports)
		}
	}
	return nil
}

func goList(root string, args ...string) (packages []listed, err error) {
	cmd := exec.Command("go", append([]string{"list", "-e"}, args...)...)
	cmd.Dir = root
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	text, err := cmd.Output()
	if err != nil && len(text) == 0 {
		return nil, fmt.Errorf("go list: %w: %s", err, stderr.String())
	}
	for d := json.NewDecoder(bytes.NewReader(text)); d.More(); {
		var p listed
		if err := d.Decode(&p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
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

func checkTypes(p listed, byPath map[string]*source, imports types.Importer) *types.Package {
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
