package main

import (
	"bytes"
	"crypto/rand"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"text/template"

	"golang.org/x/mod/module"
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
	Name    string // name of the service and of its folder; see nameOf
	Version string // version of Troupe to require; empty means the latest
}

// Resource returns the name of the service's image and Kubernetes objects. Unlike a service's name,
// it must not end in a hyphen. Templates quote it, because YAML doesn't read names such as "no" and
// "null" as strings.
func (s service) Resource() string {
	name := strings.TrimRight(s.Name, "-")
	if name == "postgres" { // the database's image and objects have this name
		return "postgres-service"
	}
	return name
}

// Executable returns the name of the file that "go build" creates. The go command leaves out a major
// version at the end of the module path, as in example.com/shop/v2.
func (s service) Executable() string { return executableOf(s.Module) }

func executableOf(modulePath string) string {
	if prefix, _, ok := module.SplitPathVersion(modulePath); ok {
		return path.Base(prefix)
	}
	return path.Base(modulePath)
}

var notInServiceName = regexp.MustCompile(`[^a-z0-9-]`)

// nameOf returns the name of the service in a module whose last element is a valid name. It is the
// name of the executable. Before a major version, that name may have characters that a service's
// name can't, so example.com/My_Shop/v2 becomes my-shop. If that doesn't help, the version remains.
func nameOf(modulePath string) string {
	if name := notInServiceName.ReplaceAllString(strings.ToLower(executableOf(modulePath)), "-"); serviceName.MatchString(name) {
		return name
	}
	return path.Base(modulePath)
}

// Manifests returns the name of the folder with the Kubernetes manifests. It differs from the name
// of the executable.
func (s service) Manifests() string {
	if s.Executable() == "kubernetes" {
		return "k8s"
	}
	return "kubernetes"
}

// NewSecret returns a different random secret on each call.
func (service) NewSecret() string { return rand.Text() }

// reservedModules are the plain names that the go command or the standard library uses. A module
// with such a path can't be built. They are listed so that they are refused even without Go installed.
var reservedModules = strings.Fields(`go toolchain all cmd std tool work
	builtin bufio bytes cmp context crypto embed encoding
	errors expvar flag fmt hash html image io iter log maps math mime net os path plugin reflect regexp runtime
	slices sort strconv strings structs sync syscall testing time unicode unique unsafe weak`)

// isStandardPackage reports whether the installed Go has a package with the valid import path
// modulePath, such as net/http. The go command refuses a module with that path as ambiguous, but
// accepts net/shop or database, which are no packages. Without Go, the result is false.
func isStandardPackage(modulePath string) bool {
	cmd := exec.Command("go", "env", "GOROOT")
	cmd.Env = append(os.Environ(), "GOTOOLCHAIN=local") // a go.mod in this folder mustn't cause a download
	root, err := cmd.Output()
	if err != nil {
		return false
	}
	files, _ := os.ReadDir(filepath.Join(strings.TrimSpace(string(root)), "src", modulePath)) // normally there is no such folder
	return slices.ContainsFunc(files, func(f fs.DirEntry) bool { return strings.HasSuffix(f.Name(), ".go") })
}

// parseService reads the argument of "troupe new": a name, a module path, or the web address of a
// repository.
func parseService(arg string) (service, error) {
	const giveAName = "give a name such as shop or a module path such as example.com/shop, and the service is created in the current folder"
	modulePath := strings.TrimPrefix(strings.TrimPrefix(arg, "https://"), "http://")
	modulePath = strings.ReplaceAll(modulePath, `\`, "/") // PowerShell users type .\shop
	modulePath = strings.TrimSuffix(path.Clean(modulePath), ".git")
	name := path.Base(modulePath)
	switch {
	case !serviceName.MatchString(name):
		return service{}, usage("the name %q: want a lower-case letter, then lower-case letters, digits and -, at most 40; a module path may precede it, as in example.com/shop", name)
	case strings.HasPrefix(modulePath, "~"): // not every shell replaces it with the home folder
		return service{}, usage("%q is a folder; %s", arg, giveAName)
	}
	if err := module.CheckImportPath(modulePath); err != nil {
		return service{}, usage("%v; %s", err, giveAName)
	}
	name = nameOf(modulePath)
	if slices.Contains(reservedModules, modulePath) || isStandardPackage(modulePath) {
		return service{}, usage("Go itself uses the name %q; choose another, or a module path such as example.com/%s", modulePath, name)
	}
	return service{Module: modulePath, Name: name, Version: released()}, nil
}

func create(c *call, args []string) error {
	s, err := parseService(args[0])
	if err != nil {
		return err
	}
	if err := os.Mkdir(s.Name, 0o755); err != nil {
		return fmt.Errorf("%w; choose another name, or another place", err)
	}
	if err := s.write(s.Name); err != nil {
		return errors.Join(err, os.RemoveAll(s.Name))
	}
	_, err = fmt.Fprintf(c.out, "Created the service %s. To test and run it:\n\n  cd %s\n  go mod tidy\n  go test ./...\n  go run .\n\n"+
		"Its README.md shows how to run three nodes with Docker Compose or Kubernetes.\n", s.Name, s.Name)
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
		name, mode := strings.TrimSuffix(strings.TrimPrefix(at, "skeleton/"), ".tmpl"), fs.FileMode(0o644)
		switch name {
		case "gitignore", "dockerignore": // embedding a folder omits files whose names begin with a dot
			name = "." + name
		case "env":
			name, mode = ".env", 0o600 // it holds secrets
		}
		file := filepath.Join(folder, strings.Replace(name, "kubernetes/", s.Manifests()+"/", 1))
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		return os.WriteFile(file, text.Bytes(), mode)
	})
}
