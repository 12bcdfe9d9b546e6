package main

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"

	"golang.org/x/mod/module"
	"golang.org/x/mod/sumdb/dirhash"
	modzip "golang.org/x/mod/zip"
)

// archive holds the go.mod and the zip file that a Go module proxy serves for one version of a
// module.
type archive struct {
	module.Version
	mod, zip []byte
}

// archive builds the module zip of m from commit, which may also name a git tree. It exports the
// files from git as the go command does, so the checksum matches that of a direct download.
func (r *repository) archive(m *member, version, commit string) (archive, error) {
	a := archive{Version: module.Version{Path: m.path, Version: version}}
	exported, err := command(r.root, nil, "git", "-c", "core.autocrlf=input", "-c", "core.eol=lf", "archive", "--format=zip", "-0", commit)
	if err != nil {
		return a, err
	}
	tree, err := zip.NewReader(bytes.NewReader(exported), int64(len(exported)))
	if err != nil {
		return a, err
	}
	if a.mod, err = fs.ReadFile(tree, path.Join(m.dir, "go.mod")); err != nil {
		return a, err
	}
	_, err = fs.Stat(tree, path.Join(m.dir, "LICENSE"))
	inheritsLicense := err != nil
	var files []modzip.File
	for _, f := range tree.File {
		name, inside := strings.CutPrefix(f.Name, m.dir+"/")
		if !f.Mode().IsDir() && (inside || m.dir == "." || inheritsLicense && name == "LICENSE") {
			files = append(files, archivedFile{name, f})
		}
	}
	var packed bytes.Buffer
	err = modzip.Create(&packed, a.Version, files) // leaves out nested modules
	a.zip = packed.Bytes()
	return a, err
}

// archivedFile adapts a file from "git archive" to modzip.File, with a path relative to the
// module's root.
type archivedFile struct {
	name string
	file *zip.File
}

func (f archivedFile) Path() string                 { return f.name }
func (f archivedFile) Lstat() (fs.FileInfo, error)  { return f.file.FileInfo(), nil }
func (f archivedFile) Open() (io.ReadCloser, error) { return f.file.Open() }

// sums returns the archive's two lines of go.sum.
func (a archive) sums() ([]string, error) {
	packed, err := zip.NewReader(bytes.NewReader(a.zip), int64(len(a.zip)))
	if err != nil {
		return nil, err
	}
	var names []string
	for _, f := range packed.File {
		names = append(names, f.Name)
	}
	contents, err := dirhash.Hash1(names, func(name string) (io.ReadCloser, error) { return packed.Open(name) })
	if err != nil {
		return nil, err
	}
	mod, err := dirhash.Hash1([]string{"go.mod"}, func(string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(a.mod)), nil })
	return []string{
		fmt.Sprintf("%s %s %s\n", a.Path, a.Version.Version, contents),
		fmt.Sprintf("%s %s/go.mod %s\n", a.Path, a.Version.Version, mod),
	}, err
}
