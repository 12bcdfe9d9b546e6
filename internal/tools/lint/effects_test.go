package lint

import (
	"go/ast"
	"go/token"
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// effectPerformers maps the package of a state machine to the only file that performs its effects.
// The effects are bits, so the compiler wouldn't notice if a new one were never performed.
var effectPerformers = map[string]string{
	"sharding/internal/life":    "sharding/internal/host/set_life.go",
	"sharding/internal/handoff": "sharding/internal/host/shard_handoff.go",
	"sharding/internal/saving":  "sharding/internal/saver/entry.go",
}

// checkEffects finds effects for which their performer has no case, and other files that test them.
func checkEffects(all []*source, performers map[string]string) (out []finding) {
	for machine, performer := range performers {
		effects, cases := declaredEffects(all, machine), map[string]bool{}
		effectOf := func(node ast.Node) string {
			if name, ok := node.(*ast.SelectorExpr); ok && slices.Contains(effects, name.Sel.Name) {
				if pkg, ok := name.X.(*ast.Ident); ok && pkg.Name == path.Base(machine) {
					return name.Sel.Name
				}
			}
			return ""
		}
		for _, s := range all {
			if s.dir() != path.Dir(performer) || s.isTest() {
				continue
			}
			for node := range ast.Preorder(s.ast) {
				if clause, ok := node.(*ast.CaseClause); ok && len(clause.List) == 1 && s.path == performer {
					cases[effectOf(clause.List[0])] = true
				} else if s.path != performer && effectOf(node) != "" {
					out = append(out, s.found(node, "uses an effect of a state machine: perform it in %s", performer))
				}
			}
		}
		if len(effects) == 0 {
			out = append(out, finding{performer, 1, machine + " declares no Effects: update effectPerformers"})
		}
		for _, effect := range effects {
			if !cases[effect] {
				out = append(out, finding{performer, 1, "never performs the effect " + effect + ": add a case for it"})
			}
		}
	}
	return out
}

// declaredEffects returns the names in the blocks of constants that begin with a value of type Effects.
func declaredEffects(all []*source, dir string) (names []string) {
	for _, s := range all {
		for _, decl := range s.ast.Decls {
			block, ok := decl.(*ast.GenDecl)
			if !ok || block.Tok != token.CONST || s.dir() != dir || s.isTest() {
				continue
			}
			if typ, ok := block.Specs[0].(*ast.ValueSpec).Type.(*ast.Ident); ok && typ.Name == "Effects" {
				for _, spec := range block.Specs {
					names = append(names, spec.(*ast.ValueSpec).Names[0].Name)
				}
			}
		}
	}
	return names
}

func TestEachEffectIsPerformedInOneFile(t *testing.T) {
	check := func(effects, performer, other string) []finding {
		var all []*source
		for name, code := range map[string]string{"life/a.go": effects, "host/perform.go": performer, "host/other.go": other} {
			s, err := parse(token.NewFileSet(), name, []byte("package p\n"+code))
			require.NoError(t, err)
			all = append(all, s)
		}
		return checkEffects(all, map[string]string{"life": "host/perform.go"})
	}
	const effects = "const (\nSpawn Effects = 1 << iota\nDrain\n)"
	const both = "func f() { switch e { case life.Spawn: g(); case life.Drain: g() } }"
	requireFindings(t, check(effects, both, "var event = life.Started"))
	requireFindings(t, check(effects, "func f() { switch e { case life.Spawn: g(life.Drain) } }", ""), "never performs the effect Drain")
	requireFindings(t, check(effects, both, "var drains = e.Has(life.Drain)"), "perform it in host/perform.go")
	requireFindings(t, check("", both, ""), "declares no Effects")
}
