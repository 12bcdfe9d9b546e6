package lint

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// orderedFrom is the number of files, besides doc.go, at which a package needs a reading order.
const orderedFrom = 4

var (
	// readingOrder matches the beginning of a reading order.
	readingOrder = regexp.MustCompile(`(?m)Reading order:|Read the files in this order|^Read `)
	platform     = regexp.MustCompile(`_(linux|unix|darwin|windows|other)$`)
	fileName     = regexp.MustCompile(`[a-z0-9_]+\*?`)
)

// checkReading checks that the reading order of a package names all of its files, by name
// ("cell" or "cell.go") or by pattern ("cell_*"). The order stands below the package clause of
// doc.go, where go doc doesn't show it to users.
func checkReading(all []*source) []finding {
	var out []finding
	docs, files := map[string]*source{}, map[string][]string{}
	for _, s := range all {
		name := strings.TrimSuffix(path.Base(s.path), ".go")
		switch {
		case s.isTest() || s.isMain() || s.isDeprecated():
		case name == "doc":
			if readingOrder.MatchString(s.ast.Doc.Text()) {
				out = append(out, finding{s.path, 1, "users see this reading order: move it below the package clause"})
			}
			docs[s.dir()] = s
		default:
			files[s.dir()] = append(files[s.dir()], name)
		}
	}
	for dir, names := range files {
		doc := docs[dir]
		if doc == nil || len(names) < orderedFrom {
			continue
		}
		text := belowClause(doc)
		begin := readingOrder.FindAllStringIndex(text, -1)
		if begin == nil {
			out = append(out, finding{doc.path, 1, "no reading order: below the package clause, write \"// Reading order: …\" and all files"})
			continue
		}
		text = text[begin[len(begin)-1][0]:]
		if missing := unnamed(names, text); len(missing) > 0 {
			out = append(out, finding{doc.path, 1, "the reading order doesn't name " + strings.Join(missing, ", ")})
		}
	}
	return out
}

// belowClause returns the comments that follow the package clause.
func belowClause(s *source) string {
	var text strings.Builder
	for _, group := range s.ast.Comments {
		if group.Pos() > s.ast.Package {
			text.WriteString(group.Text())
		}
	}
	return text.String()
}

// unnamed returns the files that a reading order leaves out.
func unnamed(files []string, order string) []string {
	words := fileName.FindAllString(order, -1)
	return slices.DeleteFunc(slices.Clone(files), func(file string) bool {
		return slices.ContainsFunc(words, func(word string) bool {
			family, isFamily := strings.CutSuffix(word, "*")
			return word == file || isFamily && strings.HasPrefix(file, family) || platform.ReplaceAllString(file, "") == word
		})
	})
}

func TestReading(t *testing.T) {
	files := func(doc string) []*source {
		all := []*source{sourceOf(t, "actor/doc.go", "// Package actor runs.\npackage actor\n\n"+doc)}
		for _, name := range []string{"ask", "cell_turn", "cell_end", "poll_linux", "ask_test"} {
			all = append(all, sourceOf(t, "actor/"+name+".go", "package actor"))
		}
		return all
	}
	requireFindings(t, checkReading(files("// Reading order: ask, cell_*, poll.")))
	requireFindings(t, checkReading(files("// Read ask.go, cell_turn.go, cell_end.go and\n// poll_linux.go.")))
	requireFindings(t, checkReading(files("// An ask ends. Reading order: cell_turn, poll.")), "doesn't name ask, cell_end")
	requireFindings(t, checkReading(files("// An ask ends.")), "no reading order")
	requireFindings(t, checkReading(files("")[:4]))
	shown := sourceOf(t, "actor/doc.go", "// Package actor runs.\n//\n// Reading order: ask.\npackage actor")
	requireFindings(t, checkReading([]*source{shown}), "move it below the package clause")
}
