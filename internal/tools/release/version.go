package main

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// currentVersion returns a version of m whose files are the same as at HEAD, and the commit of that
// version. It returns a tagged version if m hasn't changed since the tag, and a pseudo-version
// otherwise.
func (r *repository) currentVersion(m *member) (version, commit string, err error) {
	if commit, err = r.lastChange(m); err != nil {
		return "", "", err
	}
	if version, err = r.highestTag(m, "--contains", commit, "--merged", "HEAD"); version != "" || err != nil {
		return version, "refs/tags/" + m.tag(version), err
	}
	version, err = r.versionAt(m, commit)
	return version, commit, err
}

// lastChange returns the newest commit that changed m's files. It ignores go.work, which doesn't
// affect users' builds and is rewritten by every "release pin".
func (r *repository) lastChange(m *member) (string, error) {
	args := []string{"log", "-1", "--first-parent", "--format=%H", "--", m.dir, ":!go.work", ":!go.work.sum"}
	for _, nested := range r.modules {
		if nested != m && (m.dir == "." || strings.HasPrefix(nested.dir, m.dir+"/")) {
			args = append(args, ":!"+nested.dir)
		}
	}
	return r.git(args...)
}

// versionAt returns the version that the go command gives a module at a commit: the highest tag
// of the commit, or else a pseudo-version that follows the highest tag among its ancestors.
func (r *repository) versionAt(m *member, commit string) (string, error) {
	if exact, err := r.highestTag(m, "--points-at", commit); exact != "" || err != nil {
		return exact, err
	}
	previous, err := r.highestTag(m, "--merged", commit)
	if err != nil {
		return "", err
	}
	hash, err := r.git("rev-parse", commit+"^{commit}")
	if err != nil {
		return "", err
	}
	at, err := r.commitTime(commit)
	return module.PseudoVersion("v0", previous, at, hash[:12]), err
}

// highestTag returns the highest version among the module's tags that git tag selects with filter.
func (r *repository) highestTag(m *member, filter ...string) (highest string, err error) {
	tags, err := r.git(append([]string{"tag", "--list", m.tag("v*")}, filter...)...)
	for tag := range strings.FieldsSeq(tags) {
		if v := path.Base(tag); tag == m.tag(v) && checkVersion(v) == nil && semver.Compare(v, highest) > 0 {
			highest = v
		}
	}
	return highest, err
}

// checkVersion returns an error unless v is a canonical v0 or v1 version other than a
// pseudo-version. Higher major versions would need a suffix such as /v2 in the module paths.
func checkVersion(v string) error {
	switch {
	case v == "" || semver.Canonical(v) != v || module.IsPseudoVersion(v):
		return fmt.Errorf("version %q: want three numbers, such as v0.3.0 or v1.0.0-rc.1", v)
	case semver.Major(v) != "v0" && semver.Major(v) != "v1":
		return fmt.Errorf("version %s would need other import paths: stay with v0 or v1", v)
	}
	return nil
}

// commitOf returns the commit that a version of a module names.
func (r *repository) commitOf(m *member, version string) (string, error) {
	name, fix := "refs/tags/"+m.tag(version), "create the tags that release pin printed"
	if hash, err := module.PseudoVersionRev(version); err == nil {
		name, fix = hash, "the history was rewritten after the last pin; run make pins"
	}
	commit, err := r.git("rev-parse", "--verify", name+"^{commit}")
	if err == nil {
		_, err = r.git("merge-base", "--is-ancestor", commit, "HEAD")
	}
	if err != nil {
		return "", fmt.Errorf("%s %s is not in the history of HEAD: %s", m.path, version, fix)
	}
	return commit, nil
}

func (r *repository) commitTime(commit string) (time.Time, error) {
	text, err := r.git("log", "-1", "--format=%ct", commit)
	if err != nil {
		return time.Time{}, err
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	return time.Unix(seconds, 0).UTC(), err
}
