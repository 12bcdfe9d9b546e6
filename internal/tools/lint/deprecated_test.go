package lint

import (
	"go/ast"
	"strings"
	"testing"
)

// checkDeprecated finds exported names in deprecated.go without the mark that tools look for.
// The methods of a type that is declared there need no mark of their own.
func checkDeprecated(all []*source) []finding {
	var out []finding
	for _, s := range all {
		if !s.isDeprecated() {
			continue
		}
		declared := map[string]bool{}
		check := func(name *ast.Ident, docs ...*ast.CommentGroup) {
			declared[name.Name] = true
			marked := !name.IsExported()
			for _, doc := range docs {
				marked = marked || strings.Contains("\n\n"+doc.Text(), "\n\nDeprecated: ")
			}
			if !marked {
				out = append(out, s.found(name, `%s needs a paragraph "Deprecated: …" that names its replacement`, name.Name))
			}
		}
		for _, d := range s.ast.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if owner, _, _ := strings.Cut(functionName(d), "."); exportedReceiver(d) && (d.Recv == nil || !declared[owner]) {
					check(d.Name, d.Doc)
				}
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					switch spec := spec.(type) {
					case *ast.TypeSpec:
						check(spec.Name, d.Doc, spec.Doc)
					case *ast.ValueSpec:
						for _, name := range spec.Names {
							check(name, d.Doc, spec.Doc)
						}
					}
				}
			}
		}
	}
	return out
}

func TestExportedNamesInDeprecatedGoNeedADeprecatedComment(t *testing.T) {
	const code = `package actor
// Gate is old.
//
// Deprecated: Use Latch.
type Gate struct{}
func (Gate) Open() {}
// Deprecated: Renamed to Stop.
func End() {}
// Await is old.
func Await() {}
func (s *System) Halt() {}
func fallback() {}
`
	requireFindings(t, checkDeprecated([]*source{sourceOf(t, "actor/deprecated.go", code)}), "Await needs", "Halt needs")
	requireFindings(t, checkDeprecated([]*source{sourceOf(t, "actor/latch.go", code)}))
}

func TestFormerNamesMayOnlyImportSideways(t *testing.T) {
	importing := func(file, dir string) []finding {
		return checkLayers([]*source{sourceOf(t, file, `package remote; import _ "`+module+"/"+dir+`"`)})
	}
	requireFindings(t, importing("remote/deprecated.go", "testkit/memnet"))
	requireFindings(t, importing("remote/start.go", "testkit/memnet"), "import only lower layers")
	requireFindings(t, importing("remote/deprecated.go", "cluster"), "import only lower layers")
}
