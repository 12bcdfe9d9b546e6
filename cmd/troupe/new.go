package main

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"text/template"
)

// skeleton holds the templates from which "troupe new" creates a service. Their names end in .tmpl,
// so that the go command doesn't treat them as source files of this module.
//
//go:embed skeleton
var skeleton embed.FS

var serviceName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,39}$`)

// service holds the values that "troupe new" inserts into the templates of a new service.
type service struct {
	Module  string // Go module path of the new service
	Name    string // name of the service: the last element of its module path
	Version string // version of Troupe to require; empty means the latest
}

func create(c *call, args []string) error {
	s := service{Module: args[0], Name: path.Base(args[0]), Version: released()}
	if !serviceName.MatchString(s.Name) {
		return usage("the name %q: want a lower-case letter, then lower-case letters, digits and -, at most 40; a module path may precede it, as in example.com/shop", s.Name)
	}
	if err := os.Mkdir(s.Name, 0o755); err != nil {
		return fmt.Errorf("%w; choose another name, or another place", err)
	}
	if err := s.write(s.Name); err != nil {
		return errors.Join(err, os.RemoveAll(s.Name))
	}
	_, err := fmt.Fprintf(c.out, "Created the service %s. To test and run it:\n\n  cd %s\n  go mod tidy\n  go test ./...\n  go run .\n", s.Name, s.Name)
	return err
}

// released returns the version of this program, or "" if it was built from a working copy.
func released() string {
	if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(info.Main.Version, "v") && !strings.Contains(info.Main.Version, "+") {
		return info.Main.Version
	}
	return ""
}

// write executes the skeleton's templates with s, and writes the resulting files into folder.
func (s service) write(folder string) error {
	return fs.WalkDir(skeleton, "skeleton", func(at string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		page, err := template.ParseFS(skeleton, at)
		if err != nil {
			return err
		}
		var text bytes.Buffer
		if err := page.Execute(&text, s); err != nil {
			return err
		}
		name := strings.TrimSuffix(path.Base(at), ".tmpl")
		if name == "gitignore" { // embedding a folder omits files whose names begin with a dot
			name = ".gitignore"
		}
		return os.WriteFile(filepath.Join(folder, name), text.Bytes(), 0o644)
	})
}
