package golist

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
)

// Package holds selected fields of the output of "go list -json" for one package.
type Package struct {
	ImportPath, Name, Dir, Export string
	GoFiles, Imports              []string
	Module                        struct{ Path string }
}

// List runs "go list" in dir and returns the packages. args holds additional flags and the package
// patterns.
func List(dir string, args ...string) (all []Package, err error) {
	cmd := exec.Command("go", append([]string{"list", "-json=ImportPath,Name,Dir,Export,GoFiles,Imports,Module"}, args...)...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w: %s", err, &stderr)
	}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p Package
		if err := d.Decode(&p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		all = append(all, p)
	}
	return all, nil
}

// Compiled runs "go list -export" with args in dir, and returns an importer that reads the export
// data of the listed packages.
func Compiled(dir string, fset *token.FileSet, args ...string) (types.Importer, error) {
	all, err := List(dir, append([]string{"-export"}, args...)...)
	if err != nil {
		return nil, err
	}
	exports := map[string]string{}
	for _, p := range all {
		exports[p.ImportPath] = p.Export
	}
	return importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }), nil
}
