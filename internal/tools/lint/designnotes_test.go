package lint

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// largePackageFiles is the number of source files, besides doc.go, from which a package needs a
// design note.
const largePackageFiles = 8

// siblingFile matches the name of a Go file that is written without a folder or a wildcard.
var siblingFile = regexp.MustCompile(`(?:^|[\s(])([a-z][a-z0-9_]*\.go)\b`)

// checkDesignNotes checks that each large package has a design note that recommends a file to read,
// and that the files named in any design note exist. The note follows the package clause of doc.go,
// where go doc doesn't show it to users.
func checkDesignNotes(all []*source) []finding {
	var docs []*source
	exists, fileCount := map[string]bool{}, map[string]int{}
	for _, s := range all {
		exists[s.path] = true
		switch {
		case s.isTest() || s.isMain():
		case path.Base(s.path) == "doc.go":
			docs = append(docs, s)
		default:
			fileCount[s.dir()]++
		}
	}
	var out []finding
	for _, doc := range docs {
		named := siblingFile.FindAllStringSubmatch(belowClause(doc), -1)
		if len(named) == 0 && fileCount[doc.dir()] >= largePackageFiles {
			out = append(out, finding{doc.path, 1, "no design note: below the package clause, explain the design and name the files to read first"})
		}
		for _, match := range named {
			if !exists[path.Join(doc.dir(), match[1])] {
				out = append(out, finding{doc.path, 1, "the design note names " + match[1] + ", which is not in this package: correct the name"})
			}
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

func TestALargePackageNeedsADesignNoteThatNamesExistingFiles(t *testing.T) {
	files := func(note string) []*source {
		all := []*source{sourceOf(t, "actor/doc.go", "// Package actor runs.\npackage actor\n\n"+note)}
		for i := range largePackageFiles {
			all = append(all, sourceOf(t, "actor/"+string(rune('a'+i))+".go", "package actor"))
		}
		return all
	}
	requireFindings(t, checkDesignNotes(files("// Start reading with a.go, then b.go.")))
	requireFindings(t, checkDesignNotes(files("// Read a.go, cell_*.go and remote/link.go.")))
	requireFindings(t, checkDesignNotes(files("// Start reading with gone.go.")), "names gone.go")
	requireFindings(t, checkDesignNotes(files("")), "no design note")
	requireFindings(t, checkDesignNotes(files("")[:largePackageFiles]))
}
