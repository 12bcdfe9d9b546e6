package lint

import (
	"bytes"
	"fmt"
	"go/ast"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	maxFileLines     = 600
	maxFunctionLines = 70
	maxBlobBytes     = 256 << 10
)

// long lists the files and functions that may exceed the limits, each with its reason. A function is
// named "path:Name" or "path:Type.Name".
var long = map[string]string{}

func checkSizes(all []*source, long map[string]string) []finding {
	var out []finding
	used := map[string]bool{}
	excused := func(name string) bool { used[name] = true; return long[name] != "" }
	for _, s := range all {
		if lines := s.linesWithoutComments(1, bytes.Count(s.text, []byte("\n"))); lines > maxFileLines && !excused(s.path) {
			out = append(out, finding{s.path, maxFileLines, fmt.Sprintf("%d lines, at most %d are allowed: split by concept", lines, maxFileLines)})
		}
		if s.isTest() {
			continue // the body of a table test is data
		}
		s.functions(func(f *ast.FuncDecl) {
			lines := s.linesWithoutComments(s.line(f), s.fset.Position(f.End()).Line)
			if lines > maxFunctionLines && !excused(s.path+":"+functionName(f)) {
				out = append(out, s.found(f, "%s has %d lines, at most %d are allowed: split it", functionName(f), lines, maxFunctionLines))
			}
		})
	}
	for name := range long {
		if !used[name] {
			out = append(out, finding{name, 0, "is not too long any more: remove it from the list in internal/tools/lint/shape_test.go"})
		}
	}
	return out
}

// linesWithoutComments counts the lines from first to last, except those that hold only a comment.
// The size limits ignore comments, so that nobody shortens an explanation to stay within a limit.
func (s *source) linesWithoutComments(first, last int) int {
	count := 0
	for _, line := range bytes.Split(s.text, []byte("\n"))[first-1 : last] {
		if !bytes.HasPrefix(bytes.TrimSpace(line), []byte("//")) {
			count++
		}
	}
	return count
}

func functionName(f *ast.FuncDecl) string {
	if f.Recv == nil || len(f.Recv.List) == 0 {
		return f.Name.Name
	}
	t := f.Recv.List[0].Type
	if p, ok := t.(*ast.StarExpr); ok {
		t = p.X
	}
	switch x := t.(type) {
	case *ast.IndexExpr:
		t = x.X
	case *ast.IndexListExpr:
		t = x.X
	}
	if id, ok := t.(*ast.Ident); ok {
		return id.Name + "." + f.Name.Name
	}
	return f.Name.Name
}

// vague are names that say nothing about a package's contents.
var vague = []string{"util", "utils", "common", "helper", "helpers", "types", "misc", "base", "shared"}

// vagueAllowed lists the folders that may have a vague name, each with its reason.
var vagueAllowed = map[string]string{
	"internal/base": "a group of packages; the folder itself holds only their tests, and nothing imports it",
}

// checkPackages checks that each package has its comment in doc.go, and that each public one
// has an example that runs.
func checkPackages(all []*source) []finding {
	var dirs []string
	files := map[string][]*source{}
	for _, s := range all {
		if files[s.dir()] == nil {
			dirs = append(dirs, s.dir())
		}
		files[s.dir()] = append(files[s.dir()], s)
	}
	var out []finding
	for _, dir := range dirs {
		out = append(out, checkPackage(dir, files[dir])...)
	}
	return out
}

func checkPackage(dir string, files []*source) []finding {
	var out []finding
	if slices.Contains(vague, path.Base(dir)) && vagueAllowed[dir] == "" {
		out = append(out, finding{dir, 0, "the package name is too vague: name what is inside"})
	}
	code, current, documented, example := false, false, "", false
	name := files[0].ast.Name.Name
	for _, s := range files {
		code = code || !s.isTest()
		current = current || !s.isTest() && path.Base(s.path) != "doc.go"
		if s.ast.Doc != nil && !s.isTest() {
			name = s.ast.Name.Name
			if documented != "" {
				out = append(out, s.found(s.ast.Name, "second package comment, the first is in %s", documented))
			}
			if documented != "doc.go" {
				documented = path.Base(s.path)
			}
			if s.isMain() {
				continue
			}
			if !strings.HasPrefix(s.ast.Doc.Text(), "Package "+name+" ") {
				out = append(out, s.found(s.ast.Name, "the package comment begins with %q", "Package "+name+" "))
			}
		}
		s.functions(func(f *ast.FuncDecl) {
			example = example || s.isTest() && strings.HasPrefix(f.Name.Name, "Example")
		})
	}
	command := name == "main" || within(dir, "examples") || within(dir, "e2e")
	switch {
	case !code:
	case command && documented == "":
		out = append(out, finding{dir, 0, "no package comment: say what the command does"})
	case !command && documented != "doc.go":
		out = append(out, finding{dir, 0, "no package comment in doc.go: describe the package's purpose, its use and its guarantees"})
	}
	kit := strings.HasSuffix(path.Base(dir), "test") // needs a *testing.T, which examples don't have
	if current && !command && !kit && !example && !strings.Contains(dir, "internal") && dir != "." {
		out = append(out, finding{dir, 0, "no Example: users copy the first code they see, so give them some that runs"})
	}
	return out
}

// checkComments finds exported names, and exported fields of configs, without a comment.
func checkComments(all []*source) []finding {
	var out []finding
	for _, s := range all {
		if s.isTest() || s.isMain() || ast.IsGenerated(s.ast) {
			continue
		}
		for _, d := range s.ast.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if d.Name.IsExported() && d.Doc == nil && exportedReceiver(d) {
					out = append(out, s.found(d, "%s has no comment", functionName(d)))
				}
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					out = append(out, checkSpec(s, d, spec)...)
				}
			}
		}
	}
	return out
}

func exportedReceiver(f *ast.FuncDecl) bool {
	owner, _, method := strings.Cut(functionName(f), ".")
	return !method || ast.IsExported(owner)
}

func checkSpec(s *source, d *ast.GenDecl, spec ast.Spec) []finding {
	var out []finding
	switch spec := spec.(type) {
	case *ast.ValueSpec:
		for _, n := range spec.Names {
			if n.IsExported() && d.Doc == nil && spec.Doc == nil && spec.Comment == nil {
				out = append(out, s.found(n, "%s has no comment", n.Name))
			}
		}
	case *ast.TypeSpec:
		if !spec.Name.IsExported() {
			return nil
		}
		if d.Doc == nil && spec.Doc == nil && spec.Comment == nil {
			out = append(out, s.found(spec, "%s has no comment", spec.Name.Name))
		}
		st, ok := spec.Type.(*ast.StructType)
		if !ok || strings.Contains(s.path, "internal/") || !regexp.MustCompile(`(Config|Settings|Options)$`).MatchString(spec.Name.Name) {
			return out
		}
		for _, f := range st.Fields.List {
			for _, n := range f.Names {
				if n.IsExported() && f.Doc == nil && f.Comment == nil {
					out = append(out, s.found(n, "%s.%s has no comment: give the meaning, unit and default, and the effect of raising or lowering it", spec.Name.Name, n.Name))
				}
			}
		}
	}
	return out
}

// alien matches text that is specific to one machine. The patterns are split, so that they don't match themselves.
var alien = regexp.MustCompile(strings.Join([]string{
	`(^|[\s"'(=:])/` + `(work|root|home/\w+|Users/\w+)/`,
	`/tmp/` + `troupe`,
	`proxy\.` + `golang\.org`, `sum\.` + `golang\.org`,
}, "|"))

// later matches the usual markers of unfinished work.
var later = regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|XX` + `X)\b`)

// checkFiles checks every file in the repository, Go or not.
func checkFiles(root string) ([]finding, error) {
	var out []finding
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == ".git" || d.Name() == "bin"):
			return filepath.SkipDir
		case d.IsDir() || ignored(d.Name()) || !d.Type().IsRegular() || d.Name() == ".git": // a linked worktree has a file of that name
			return nil
		}
		text, err := os.ReadFile(p)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, p)
		if err != nil {
			return err
		}
		out = append(out, checkText(filepath.ToSlash(rel), text)...)
		return nil
	})
	return out, err
}

func checkText(name string, text []byte) []finding {
	if bytes.IndexByte(text, 0) >= 0 {
		if len(text) > maxBlobBytes {
			return []finding{{name, 0, fmt.Sprintf("binary of %d bytes, at most %d are allowed: generate it in a test, or drop it", len(text), maxBlobBytes)}}
		}
		return nil
	}
	var out []finding
	for i, line := range strings.Split(string(text), "\n") {
		if m := later.FindString(line); m != "" {
			out = append(out, finding{name, i + 1, m + ": do it, or drop it"})
		}
		if m := alien.FindString(line); m != "" {
			out = append(out, finding{name, i + 1, fmt.Sprintf("%q belongs to one machine: use a relative path or t.TempDir()", strings.TrimSpace(m))})
		}
	}
	return out
}

// ignored reports whether a name is in .gitignore, like products of a build or a run.
func ignored(name string) bool {
	for _, suffix := range []string{".test", ".prof", ".db", ".db-shm", ".db-wal", ".out"} {
		if strings.HasSuffix(name, suffix) {
			return true
		}
	}
	return false
}
