package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
)

// repository is a git checkout with a go.work in its root.
type repository struct {
	root    string
	modules []*member // the workspace's modules, in the order of go.work
}

// member is a module of the workspace.
type member struct {
	path string
	// dir is the module's folder, slash-separated and relative to the repository root. It is "."
	// for the root module.
	dir      string
	requires []*member // workspace modules that this module's go.mod requires
}

// published reports whether m is released to users, rather than used only within this repository.
func (m *member) published() bool {
	return m.dir != "benchmarks" && m.dir != "e2e" && !slices.Contains(strings.Split(m.dir, "/"), "internal")
}

func (m *member) tag(version string) string { return path.Join(m.dir, version) }

func openRepository(dir string) (*repository, error) {
	root, err := command(dir, nil, "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, fmt.Errorf("run release inside a git clone of the repository: %w", err)
	}
	r := &repository{root: strings.TrimSpace(string(root))}
	if shallow, err := r.git("rev-parse", "--is-shallow-repository"); err != nil {
		return nil, err
	} else if shallow == "true" {
		return nil, errors.New("the clone is shallow, and versions come from the history: run git fetch --unshallow")
	}
	work, err := r.readWork()
	if err != nil {
		return nil, err
	}
	files := map[*member]*modfile.File{}
	for _, use := range work.Use {
		m := &member{dir: path.Clean(use.Path)}
		if files[m], err = r.readMod(m); err != nil {
			return nil, err
		}
		m.path = files[m].Module.Mod.Path
		r.modules = append(r.modules, m)
	}
	for _, m := range r.modules {
		for _, required := range files[m].Require {
			if dependency := r.member(required.Mod.Path); dependency != nil {
				m.requires = append(m.requires, dependency)
			}
		}
	}
	return r, r.requireAllInWork()
}

// requireAllInWork returns an error if a module of the repository is missing from go.work, because
// it would be left out of releases. Modules nested in benchmarks, the tests with Prometheus's
// parser and the store on S3 are exempt: they use other products, whose dependencies must not raise
// versions in the workspace.
func (r *repository) requireAllInWork() error {
	files, err := r.git("ls-files", ":(glob)**/go.mod", ":(glob,exclude)**/testdata/**", ":(glob,exclude)benchmarks/*/**/go.mod",
		":(exclude)management/internal/prometheustest/go.mod", ":(exclude)e2e/s3store/go.mod")
	for file := range strings.FieldsSeq(files) {
		if !slices.ContainsFunc(r.modules, func(m *member) bool { return m.dir == path.Dir(file) }) {
			return fmt.Errorf("go.work omits the module of %s: run go work use ./%s", file, path.Dir(file))
		}
	}
	return err
}

// member returns the module with this path, or nil if the module is a third party's.
func (r *repository) member(modulePath string) *member {
	if i := slices.IndexFunc(r.modules, func(m *member) bool { return m.path == modulePath }); i >= 0 {
		return r.modules[i]
	}
	return nil
}

// levels returns the published modules in dependency order: a module requires only modules of
// earlier levels.
func (r *repository) levels() ([][]*member, error) {
	waiting := slices.DeleteFunc(slices.Clone(r.modules), func(m *member) bool { return !m.published() })
	placed := map[*member]bool{}
	var levels [][]*member
	for len(waiting) > 0 {
		var level []*member
		for _, m := range waiting {
			if !slices.ContainsFunc(m.requires, func(dependency *member) bool { return !placed[dependency] }) {
				level = append(level, m)
			}
		}
		if len(level) == 0 {
			return nil, fmt.Errorf("%s requires an unpublished module or is part of a cycle: remove that requirement", waiting[0].path)
		}
		for _, m := range level {
			placed[m] = true
		}
		waiting = slices.DeleteFunc(waiting, func(m *member) bool { return placed[m] })
		levels = append(levels, level)
	}
	return levels, nil
}

func (r *repository) file(m *member, name string) string {
	return filepath.Join(r.root, filepath.FromSlash(m.dir), name)
}

func (r *repository) readMod(m *member) (*modfile.File, error) {
	name := r.file(m, "go.mod")
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return modfile.Parse(name, text, nil)
}

func (r *repository) editMod(m *member, edit func(*modfile.File) error) error {
	f, err := r.readMod(m)
	if err != nil {
		return err
	}
	if err := edit(f); err != nil {
		return err
	}
	f.Cleanup()
	return os.WriteFile(r.file(m, "go.mod"), modfile.Format(f.Syntax), 0o644)
}

func (r *repository) readWork() (*modfile.WorkFile, error) {
	name := filepath.Join(r.root, "go.work")
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return modfile.ParseWork(name, text, nil)
}

// requireClean returns an error if there are uncommitted changes, which a release would not
// include. untracked is the --untracked-files flag to pass to git status.
func (r *repository) requireClean(untracked string) error {
	changes, err := r.git("status", "--porcelain", untracked)
	if err == nil && changes != "" {
		err = fmt.Errorf("a version contains only what is committed; commit or stash these changes first:\n%s", changes)
	}
	return err
}

// git runs git in the root and returns its output without surrounding space.
func (r *repository) git(args ...string) (string, error) {
	out, err := command(r.root, nil, "git", args...)
	return strings.TrimSpace(string(out)), err
}

// command runs a program with additional environment variables and returns its output.
func command(dir string, env []string, program string, args ...string) ([]byte, error) {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}
