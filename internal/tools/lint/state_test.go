package lint

import (
	"go/ast"
	"go/token"
	"go/types"
)

// stateful lists the package variables that may change, or that only look as if they did, each with its reason.
var stateful = map[string]string{
	"actor.segments":                      "a pool of memory without contents",
	"persistence.checksumBuffers":         "a pool of memory without contents",
	"internal/base/recycle.pools":         "a pool of memory without contents",
	"actor.noOptions":                     "the defaults, which never change",
	"actor.signalsShut":                   "a sentinel, which never changes",
	"actor.plainStop":                     "a sentinel, which never changes",
	"internal/load/overload.processLimit": "the runtime has one memory limit for all nodes of a process",
	"internal/storage/clone.locking":      "the states of all nodes of a process may point to the same mutex of the program",
}

// checkState finds package variables that change while a program runs. Tests run many nodes in
// one process, and they must not influence each other.
func checkState(all []*source, stateful map[string]string) []finding {
	var out []finding
	used := map[string]bool{}
	report := func(s *source, n ast.Node, name, why string) {
		key := s.dir() + "." + name
		used[key] = true
		if stateful[key] == "" {
			out = append(out, s.found(n, "the package's variable %s %s: it belongs to a node, a transport or a store", name, why))
		}
	}
	for _, s := range all {
		if s.isTest() || s.isMain() {
			continue
		}
		for _, d := range s.ast.Decls {
			if g, ok := d.(*ast.GenDecl); ok && g.Tok == token.VAR {
				for _, spec := range g.Specs {
					if v := spec.(*ast.ValueSpec); s.isShared(v) {
						report(s, v, v.Names[0].Name, "is made to change")
					}
				}
			}
		}
		s.functions(func(f *ast.FuncDecl) {
			ast.Inspect(f, func(n ast.Node) bool {
				for _, target := range assigned(n) {
					if v := s.packageVariable(target); v != "" {
						report(s, n, v, "is assigned")
					}
				}
				return true
			})
		})
	}
	for key := range stateful {
		if !used[key] && stateful[key] != "" {
			out = append(out, finding{key, 0, "doesn't change any more: remove it from the table in internal/tools/lint/state_test.go"})
		}
	}
	return out
}

// isShared reports whether a variable is meant to change: it is a channel, or a value of sync or
// sync/atomic, or contains one.
func (s *source) isShared(v *ast.ValueSpec) bool {
	if s.info == nil {
		return false
	}
	for _, name := range v.Names {
		if o := s.info.Defs[name]; o != nil && changes(o.Type(), map[types.Type]bool{}) {
			return true
		}
	}
	return false
}

func changes(t types.Type, seen map[types.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	if named, ok := types.Unalias(t).(*types.Named); ok && named.Obj().Pkg() != nil {
		switch named.Obj().Pkg().Path() {
		case "sync", "sync/atomic":
			return named.Obj().Name() != "Once"
		case "regexp", "reflect", "errors", "fmt", "log/slog", "encoding/binary", "github.com/rs/zerolog":
			return false // their internal state isn't observable
		}
	}
	switch u := t.Underlying().(type) {
	case *types.Chan:
		return true
	case *types.Pointer:
		return changes(u.Elem(), seen)
	case *types.Array:
		return changes(u.Elem(), seen)
	case *types.Struct:
		for f := range u.Fields() {
			if changes(f.Type(), seen) {
				return true
			}
		}
	}
	return false
}

// assigned returns the targets of a statement that changes something.
func assigned(n ast.Node) []ast.Expr {
	switch x := n.(type) {
	case *ast.AssignStmt:
		if x.Tok != token.DEFINE {
			return x.Lhs
		}
	case *ast.IncDecStmt:
		return []ast.Expr{x.X}
	case *ast.CallExpr:
		if f, ok := x.Fun.(*ast.Ident); ok && len(x.Args) > 0 && (f.Name == "delete" || f.Name == "clear" || f.Name == "copy") {
			return x.Args[:1]
		}
	}
	return nil
}

// packageVariable returns the name of the package variable that contains a target, or "".
func (s *source) packageVariable(target ast.Expr) string {
	for {
		switch x := target.(type) {
		case *ast.IndexExpr:
			target = x.X
		case *ast.SelectorExpr:
			target = x.X
		case *ast.ParenExpr:
			target = x.X
		case *ast.Ident:
			if s.info == nil {
				return ""
			}
			if v, ok := s.info.ObjectOf(x).(*types.Var); ok && v.Pkg() != nil && v.Parent() == v.Pkg().Scope() {
				return x.Name
			}
			return ""
		default:
			return ""
		}
	}
}
