package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/semver"
)

// pins maps each module of the workspace to the version at which other modules should require it.
type pins map[*member]string

// pinCommits updates the go.mod files of published modules to require the latest change of the
// workspace modules that they depend on. Unless all is true, it skips modules that haven't changed
// since their last update. It commits after each dependency level, because the pseudo-versions that
// the next level requires contain the hash of that commit.
func (r *repository) pinCommits(all bool, out io.Writer) error {
	return r.allOrNothing(func(levels [][]*member) error {
		versions, commits := pins{}, map[*member]string{}
		for _, m := range levels[0] {
			if m.dir != "." { // tidy detects an import of a workspace module that go.mod doesn't require
				if err := r.tidy(m); err != nil {
					return err
				}
			}
		}
		for i, level := range levels[1:] {
			for _, dependency := range levels[i] {
				var err error
				if versions[dependency], commits[dependency], err = r.currentVersion(dependency); err != nil {
					return err
				}
			}
			stale, err := r.stale(level, all)
			if err != nil {
				return err
			}
			if len(stale) == 0 {
				continue
			}
			if err := r.require(stale, versions); err != nil {
				return err
			}
			if err := r.writeSums(stale, versions, commits); err != nil {
				return err
			}
			if err := r.commit(pinSubject+dirs(stale), out); err != nil {
				return err
			}
		}
		_, err := fmt.Fprintln(out, "The pins are current. They name commits: don't rebase or squash before pushing.")
		return err
	})
}

func (r *repository) stale(modules []*member, all bool) (found []*member, err error) {
	for _, m := range modules {
		current, err := r.hasCurrentPins(m)
		if err != nil {
			return nil, err
		}
		if all || !current {
			found = append(found, m)
		}
	}
	return found, nil
}

// hasCurrentPins reports whether m's pins (the versions of workspace modules that it requires) need
// no update. That is so if they all name commits in the history of HEAD, and the last commit that
// changed m was made by "release pin". m then can't depend on anything newer.
func (r *repository) hasCurrentPins(m *member) (bool, error) {
	f, err := r.readMod(m)
	if err != nil {
		return false, err
	}
	for _, required := range f.Require {
		if dependency := r.member(required.Mod.Path); dependency != nil {
			if _, err := r.commitOf(dependency, required.Mod.Version); err != nil {
				return false, nil
			}
		}
	}
	changed, err := r.lastChange(m)
	if err != nil {
		return false, err
	}
	subject, err := r.git("log", "-1", "--format=%s", changed)
	return strings.HasPrefix(subject, pinSubject) || strings.HasPrefix(subject, versionSubject), err
}

// These prefixes begin the subjects of the commits that "release pin" creates. hasCurrentPins
// recognises the commits by them.
const (
	pinSubject     = "release: update the pins of "
	versionSubject = "release: pin "
)

// pinVersion makes all published modules require each other at version, in a single commit. It
// prints the commands that tag this commit for each module.
func (r *repository) pinVersion(version string, out io.Writer) error {
	version = "v" + strings.TrimPrefix(strings.TrimSpace(version), "v")
	if err := checkVersion(version); err != nil {
		return err
	}
	return r.allOrNothing(func(levels [][]*member) error {
		all, versions, commits := slices.Concat(levels...), pins{}, map[*member]string{}
		for _, m := range all {
			if highest, err := r.highestTag(m); err != nil {
				return err
			} else if semver.Compare(version, highest) <= 0 {
				return fmt.Errorf("the tag %s exists: choose a higher version", m.tag(highest))
			}
			versions[m] = version
		}
		if err := r.require(all, versions); err != nil {
			return err
		}
		// A module's checksum covers its own go.sum. So complete the go.sum files of one dependency
		// level and snapshot the working tree before computing the checksums that the next level
		// needs.
		for _, level := range levels {
			if err := r.writeSums(level, versions, commits); err != nil {
				return err
			}
			snapshot, err := r.snapshot()
			if err != nil {
				return err
			}
			for _, m := range level {
				commits[m] = snapshot
			}
		}
		if err := r.commit(versionSubject+version, out); err != nil {
			return err
		}
		return r.printTags(all, version, out)
	})
}

func (r *repository) printTags(modules []*member, version string, out io.Writer) error {
	head, err := r.git("rev-parse", "--short=12", "HEAD")
	if err != nil {
		return err
	}
	var tags []string
	text := "Create these tags, run .ci/run --full, and push:\n\n"
	for _, m := range modules {
		tags = append(tags, m.tag(version))
		text += fmt.Sprintf("git tag %s %s\n", m.tag(version), head)
	}
	_, err = fmt.Fprintf(out, "%s\ngit push --atomic origin HEAD %s\n", text, strings.Join(tags, " "))
	return err
}

// allOrNothing calls pin with the published modules, grouped in dependency order. If pin fails,
// allOrNothing restores HEAD and the go.mod, go.sum and go.work files. It refuses to start if there
// are uncommitted changes.
func (r *repository) allOrNothing(pin func(levels [][]*member) error) error {
	if err := r.requireClean("--untracked-files=normal"); err != nil {
		return err
	}
	levels, err := r.levels()
	if err != nil {
		return err
	}
	before, err := r.git("rev-parse", "HEAD")
	if err != nil {
		return err
	}
	if err := pin(levels); err != nil {
		_, undoErr := r.git("reset", "--quiet", before)
		if undoErr == nil {
			_, undoErr = r.git("checkout", "--quiet", "--", ":(glob)**/go.mod", ":(glob)**/go.sum", "go.work")
		}
		return errors.Join(fmt.Errorf("nothing is pinned: %w", err), undoErr)
	}
	return nil
}

// require updates the go.mod of each of modules to require the given versions of its workspace
// dependencies, and then updates go.work to match.
func (r *repository) require(modules []*member, versions pins) error {
	for _, m := range modules {
		if m.dir == "." {
			continue
		}
		if err := r.editMod(m, func(f *modfile.File) (err error) {
			for _, dependency := range m.requires {
				err = errors.Join(err, refuseDowngrade(f, dependency, versions[dependency]), f.AddRequire(dependency.path, versions[dependency]))
			}
			return err
		}); err != nil {
			return err
		}
		if err := r.tidy(m); err != nil {
			return err
		}
	}
	return r.writeWork()
}

// unpinned is the placeholder version for a newly added requirement on a workspace module. "release
// pin" replaces it with a real version.
const unpinned = "v0.0.0"

// refuseDowngrade returns an error if version is lower than the version of dependency that f
// requires. The go command selects the highest required version, so existing users would keep the
// dependency's old code while getting new code that relies on the update.
func refuseDowngrade(f *modfile.File, dependency *member, version string) error {
	for _, required := range f.Require {
		if now := required.Mod.Version; required.Mod.Path == dependency.path && now != unpinned && semver.Compare(version, now) < 0 {
			return fmt.Errorf("the pin of %s would fall from %s to %s: run git fetch --tags, create the tags of the last release, or check the dates of the commits", dependency.path, now, version)
		}
	}
	return nil
}

// tidy runs go mod tidy against the working tree, since the pinned versions aren't pushed yet.
func (r *repository) tidy(m *member) error {
	var temporary []string
	err := r.editMod(m, func(f *modfile.File) (err error) {
		for _, other := range r.modules {
			if other != m && other.published() && !replaces(f, other) {
				temporary = append(temporary, other.path)
				err = errors.Join(err, f.AddReplace(other.path, "", r.file(other, ""), ""))
			}
		}
		return err
	})
	if err == nil {
		_, err = command(r.file(m, ""), []string{"GOWORK=off"}, "go", "mod", "tidy")
	}
	return errors.Join(err, r.editMod(m, func(f *modfile.File) (err error) {
		for _, path := range temporary {
			err = errors.Join(err, f.DropReplace(path, ""))
		}
		for _, required := range f.Require {
			if dependency := r.member(required.Mod.Path); dependency != nil && !slices.Contains(m.requires, dependency) {
				err = errors.Join(err, fmt.Errorf("%s imports %s: add \"require %[2]s %s\" to its go.mod, commit, and pin again", m.dir, dependency.path, unpinned))
			}
		}
		return err
	}))
}

func replaces(f *modfile.File, m *member) bool {
	return slices.ContainsFunc(f.Replace, func(r *modfile.Replace) bool { return r.Old.Path == m.path })
}

// writeWork maps every pinned version to its folder in go.work. Without these lines the go command
// would download the go.mod of each pinned version.
func (r *repository) writeWork() error {
	work, err := r.readWork()
	if err != nil {
		return err
	}
	for _, old := range work.Replace {
		if r.member(old.Old.Path) != nil {
			err = errors.Join(err, work.DropReplace(old.Old.Path, old.Old.Version))
		}
	}
	work.Cleanup()
	var lines []string
	for _, m := range r.modules {
		f, readErr := r.readMod(m)
		if readErr != nil {
			return readErr
		}
		for _, required := range f.Require {
			if dependency := r.member(required.Mod.Path); dependency != nil && m.published() {
				lines = append(lines, fmt.Sprintf("\t%s %s => %s\n", dependency.path, required.Mod.Version, strings.TrimSuffix("./"+dependency.dir, "/.")))
			}
		}
	}
	slices.Sort(lines)
	text := fmt.Sprintf("%s\nreplace (\n%s)\n", modfile.Format(work.Syntax), strings.Join(slices.Compact(lines), ""))
	return errors.Join(err, os.WriteFile(filepath.Join(r.root, "go.work"), []byte(text), 0o644))
}

// writeSums adds the checksums of the required workspace modules to the go.sum of each of modules,
// except where a replace directive applies. versions gives each dependency's version, and commits
// the git commit or tree with its contents.
func (r *repository) writeSums(modules []*member, versions pins, commits map[*member]string) error {
	for _, m := range modules {
		f, err := r.readMod(m)
		if err != nil {
			return err
		}
		var added []string
		for _, dependency := range m.requires {
			if replaces(f, dependency) {
				continue
			}
			a, err := r.archive(dependency, versions[dependency], commits[dependency])
			if err != nil {
				return err
			}
			lines, err := a.sums()
			if err != nil {
				return err
			}
			added = append(added, lines...)
		}
		if len(added) > 0 {
			if err := r.addSums(m, added); err != nil {
				return err
			}
		}
	}
	return nil
}

// addSums inserts lines into a module's go.sum, which is sorted by module path.
func (r *repository) addSums(m *member, added []string) error {
	name := r.file(m, "go.sum")
	text, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	lines := append(slices.Collect(strings.Lines(string(text))), added...)
	modulePath := func(line string) string { path, _, _ := strings.Cut(line, " "); return path }
	slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(modulePath(a), modulePath(b)) })
	return os.WriteFile(name, []byte(strings.Join(lines, "")), 0o644)
}

// snapshot stages all changes in the working tree, and returns the hash of the resulting git tree.
func (r *repository) snapshot() (string, error) {
	if _, err := r.git("add", "--all"); err != nil {
		return "", err
	}
	return r.git("write-tree")
}

// commit commits the changes, if there are any. Pseudo-versions are ordered by the second of
// their commit, so the new commit is dated at least one second after its parent.
func (r *repository) commit(subject string, out io.Writer) error {
	if _, err := r.snapshot(); err != nil {
		return err
	}
	if r.requireClean("--untracked-files=no") == nil {
		return nil
	}
	parent, err := r.commitTime("HEAD")
	if err != nil {
		return err
	}
	date := fmt.Sprintf("GIT_COMMITTER_DATE=%d +0000", max(time.Now().Unix(), parent.Unix()+1))
	const why = "Outside the workspace, a module is built with the versions that it pins."
	if _, err := command(r.root, []string{date}, "git", "commit", "--quiet", "-m", subject, "-m", why); err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, "Committed:", subject)
	return err
}

// dirs describes modules for the subject of a commit. It returns the folder of a single module, or
// a count such as "3 modules".
func dirs(modules []*member) string {
	if len(modules) == 1 {
		return modules[0].dir
	}
	return fmt.Sprintf("%d modules", len(modules))
}
