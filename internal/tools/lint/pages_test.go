package lint

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// from is the comment above a block of Go code that names its source file.
var from = regexp.MustCompile(`^<!-- from (\S+) -->$`)

// program is the comment above a block that is part of its page's own program, which e2e/manual builds and runs.
var program = regexp.MustCompile(`^<!-- file \S+ -->$`)

// programPages matches the pages in which e2e/manual looks for programs, besides README.md.
const programPages = "docs/*/*.md"

// elision is a line in a block that stands for omitted lines.
const elision = "// …"

// snippet is a block of Go code in a page.
type snippet struct {
	line  int
	from  string
	built bool
	lines []string
}

// snippets finds the blocks of Go code in a page.
func snippets(text string) []snippet {
	var out []snippet
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		if lines[i] != "```go" {
			continue
		}
		s := snippet{line: i + 1, built: i > 0 && program.MatchString(lines[i-1])}
		for _, above := range lines[max(0, i-2):i] { // there may be a blank line between them
			if m := from.FindStringSubmatch(above); m != nil {
				s.from = m[1]
			}
		}
		for i++; i < len(lines) && lines[i] != "```"; i++ {
			s.lines = append(s.lines, lines[i])
		}
		out = append(out, s)
	}
	return out
}

// shown reports whether source contains the lines of a block in order, without gaps except at
// elisions. Indentation doesn't count.
func shown(block []string, source string) bool {
	rest := trimmed(strings.Split(source, "\n"))
	for _, run := range runs(trimmed(block)) {
		at := -1
		for i := 0; i+len(run) <= len(rest) && at < 0; i++ {
			if slices.Equal(rest[i:i+len(run)], run) {
				at = i
			}
		}
		if at < 0 {
			return false
		}
		rest = rest[at+len(run):]
	}
	return true
}

func trimmed(lines []string) []string {
	out := make([]string, len(lines))
	for i, l := range lines {
		out[i] = strings.Join(strings.Fields(l), " ")
	}
	return out
}

func runs(lines []string) [][]string {
	var out [][]string
	for _, l := range lines {
		switch {
		case l == elision:
			out = append(out, nil)
		case len(out) == 0:
			out = append(out, []string{l})
		default:
			out[len(out)-1] = append(out[len(out)-1], l)
		}
	}
	return slices.DeleteFunc(out, func(r []string) bool { return len(r) == 0 })
}

// cutOff reports whether the brackets of a block don't pair up.
func cutOff(block []string) bool {
	text := []byte(strings.Join(block, "\n"))
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(text)), text, nil, 0)
	for open := 0; open >= 0; {
		switch _, t, _ := s.Scan(); t {
		case token.LBRACE, token.LPAREN:
			open++
		case token.RBRACE, token.RPAREN:
			open--
		case token.EOF:
			return open > 0
		}
	}
	return true
}

// checkPage checks one page. read returns a file of the repository, and exists reports whether
// a file or folder exists.
func checkPage(name, text string, read func(string) (string, error), exists func(string) bool) []finding {
	var out []finding
	hasPrograms, _ := path.Match(programPages, name)
	for _, s := range snippets(text) {
		if s.built && (hasPrograms || name == "README.md") {
			continue
		}
		if s.from == "" {
			out = append(out, finding{name, s.line, "code without a source: put <!-- from FILE --> above it, so that it is known to compile"})
			continue
		}
		source, err := read(s.from)
		if err != nil {
			out = append(out, finding{name, s.line, err.Error()})
		} else if !shown(s.lines, source) {
			out = append(out, finding{name, s.line, "this code is not in " + s.from + " (any more): copy it from there"})
		} else if cutOff(s.lines) {
			out = append(out, finding{name, s.line, "this code is cut off: close its brackets, with " + elision + " for omitted lines"})
		}
	}
	return append(out, checkLinks(name, text, read, exists)...)
}

// checkPages checks every page of the repository.
func checkPages(root string) ([]finding, error) {
	read := func(p string) (string, error) {
		b, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(p)))
		return string(b), err
	}
	exists := func(p string) bool {
		_, err := os.Stat(filepath.Join(root, filepath.FromSlash(p)))
		return err == nil
	}
	var out []finding
	err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && p != root && skipped(d.Name()) {
			return filepath.SkipDir
		}
		if d.IsDir() || filepath.Ext(p) != ".md" && d.Name() != "llms.txt" {
			return nil
		}
		rel, err := filepath.Rel(root, p)
		if err != nil {
			return err
		}
		text, err := os.ReadFile(p)
		if err != nil {
			return err
		}
		out = append(out, checkPage(filepath.ToSlash(rel), string(text), read, exists)...)
		return nil
	})
	return out, err
}
