package main

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
)

// commandPackage is the program that dist builds, relative to the root module.
const commandPackage = "cmd/troupe"

// dist writes the published modules at HEAD to folder, in the layout of a Go module proxy, along
// with the versions of each other that they require. It also builds the troupe command for each of
// platforms into bin/. Other versions that are already in folder are kept.
func (r *repository) dist(folder string, platforms []string, out io.Writer) error {
	if err := r.requireClean("--untracked-files=no"); err != nil {
		return err
	}
	levels, err := r.levels()
	if err != nil {
		return err
	}
	if !filepath.IsAbs(folder) {
		folder = filepath.Join(r.root, folder)
	}
	p := proxy{repo: r, folder: folder, added: map[module.Version]bool{}}
	latest := pins{}
	for _, m := range slices.Concat(levels...) {
		if latest[m], err = r.versionAt(m, "HEAD"); err != nil {
			return err
		}
		if err := p.add(m, latest[m], true); err != nil {
			return err
		}
	}
	root := levels[0][0]
	if err := p.build(module.Version{Path: root.path, Version: latest[root]}, platforms); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "%s has %s. To use it:\n\nexport GOPROXY=%s,$(go env GOPROXY) GONOSUMDB=%s\ngo install %s@%[2]s\n",
		folder, latest[root], p.url(), root.path, path.Join(root.path, commandPackage))
	return err
}

// proxy is a folder that serves the repository's modules through the GOPROXY protocol.
type proxy struct {
	repo   *repository
	folder string
	added  map[module.Version]bool
}

func (p proxy) url() string {
	return (&url.URL{Scheme: "file", Path: path.Join("/", filepath.ToSlash(p.folder))}).String()
}

// add writes the given version of m to the proxy folder and, recursively, the versions of this
// repository's other modules that it requires. If latest is true, the version also becomes m's
// @latest.
func (p proxy) add(m *member, version string, latest bool) error {
	id := module.Version{Path: m.path, Version: version}
	if p.added[id] {
		return nil
	}
	p.added[id] = true
	commit, err := p.repo.commitOf(m, version)
	if err != nil {
		return err
	}
	at, err := p.repo.commitTime(commit)
	if err != nil {
		return err
	}
	a, err := p.repo.archive(m, version, commit)
	if err != nil {
		return err
	}
	if err := p.write(a, at, latest); err != nil {
		return err
	}
	f, err := modfile.Parse(id.String()+"/go.mod", a.mod, nil)
	if err != nil {
		return err
	}
	for _, required := range f.Require {
		if dependency := p.repo.member(required.Mod.Path); dependency != nil {
			if err := p.add(dependency, required.Mod.Version, false); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p proxy) write(a archive, at time.Time, latest bool) error {
	dir, pathErr := module.EscapePath(a.Path)
	name, versionErr := module.EscapeVersion(a.Version.Version)
	info, infoErr := json.Marshal(struct {
		Version string
		Time    time.Time
	}{a.Version.Version, at})
	dir = filepath.Join(p.folder, filepath.FromSlash(dir))
	if err := errors.Join(pathErr, versionErr, infoErr, os.MkdirAll(filepath.Join(dir, "@v"), 0o755)); err != nil {
		return err
	}
	list, err := os.ReadFile(filepath.Join(dir, "@v", "list"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if !module.IsPseudoVersion(a.Version.Version) && !slices.Contains(strings.Fields(string(list)), a.Version.Version) {
		list = fmt.Appendln(list, a.Version.Version)
	}
	files := map[string][]byte{"@v/list": list, "@v/" + name + ".info": info, "@v/" + name + ".mod": a.mod, "@v/" + name + ".zip": a.zip}
	if latest {
		files["@latest"] = info
	}
	for file, contents := range files {
		if err := os.WriteFile(filepath.Join(dir, filepath.FromSlash(file)), contents, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// build compiles the troupe command for each of platforms into the proxy's bin folder, and writes
// bin/SHA256SUMS. It fetches the source from the proxy, so that the binaries report their version
// as an installed command does.
func (p proxy) build(root module.Version, platforms []string) error {
	if len(platforms) == 0 {
		return nil
	}
	scratch, err := os.MkdirTemp("", "release")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	mod := fmt.Sprintf("module build\n\nrequire %s %s\n", root.Path, root.Version)
	if err := os.WriteFile(filepath.Join(scratch, "go.mod"), []byte(mod), 0o644); err != nil {
		return err
	}
	upstream, err := command(scratch, nil, "go", "env", "GOPROXY")
	if err != nil {
		return err
	}
	env := []string{
		"GOWORK=off", "CGO_ENABLED=0", "GONOPROXY=none", "GONOSUMDB=" + root.Path,
		"GOPROXY=" + p.url() + "," + strings.TrimSpace(string(upstream)),
	}
	var sums []byte
	for _, platform := range platforms {
		system, arch, ok := strings.Cut(platform, "/")
		if !ok {
			return fmt.Errorf("platform %q: want OS/ARCH, such as linux/amd64", platform)
		}
		name := fmt.Sprintf("%s-%s-%s", path.Base(commandPackage), system, arch)
		if system == "windows" {
			name += ".exe"
		}
		file := filepath.Join(p.folder, "bin", name)
		target := append(slices.Clone(env), "GOOS="+system, "GOARCH="+arch)
		if _, err := command(scratch, target, "go", "build", "-mod=mod", "-trimpath", "-o", file, path.Join(root.Path, commandPackage)); err != nil {
			return err
		}
		binary, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(binary), name)
	}
	return os.WriteFile(filepath.Join(p.folder, "bin", "SHA256SUMS"), sums, 0o644)
}
