package lint

import (
	"go/ast"
	"go/token"
	"slices"
	"testing"
)

// checkHeaders finds each if and switch whose header does something besides preparing its
// condition. A reader who skims conditions overlooks such a statement.
func checkHeaders(all []*source) []finding {
	var out []finding
	for _, s := range all {
		if ast.IsGenerated(s.ast) {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if first, conditions := header(n); first != nil && !prepares(first, conditions) {
				out = append(out, s.found(first, "the header hides an assignment or an effect: put that statement on a line of its own"))
			}
			return true
		})
	}
	return out
}

// header returns the statement in the header of an if or a switch, and the conditions that follow it.
func header(n ast.Node) (first ast.Stmt, conditions []ast.Node) {
	switch n := n.(type) {
	case *ast.IfStmt:
		for branch := n; branch != nil; branch, _ = branch.Else.(*ast.IfStmt) {
			conditions = append(conditions, branch.Cond)
		}
		return n.Init, conditions
	case *ast.SwitchStmt:
		if n.Tag != nil {
			conditions = append(conditions, n.Tag)
		}
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				conditions = append(conditions, value)
			}
		}
		return n.Init, conditions
	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	}
	return nil, nil
}

// prepares reports whether a statement declares a variable that a condition reads, or assigns the
// results of one operation whose err or ok a condition reads.
func prepares(first ast.Stmt, conditions []ast.Node) bool {
	assign, ok := first.(*ast.AssignStmt)
	if !ok {
		return false
	}
	read := func(target ast.Expr) bool {
		name, ok := target.(*ast.Ident)
		return ok && slices.ContainsFunc(conditions, func(c ast.Node) bool { return mentions(c, name.Name) })
	}
	if assign.Tok == token.DEFINE {
		return slices.ContainsFunc(assign.Lhs, read)
	}
	outcome, ok := assign.Lhs[len(assign.Lhs)-1].(*ast.Ident)
	return ok && len(assign.Rhs) == 1 && (outcome.Name == "err" || outcome.Name == "ok") && read(outcome)
}

func mentions(n ast.Node, name string) bool {
	for part := range ast.Preorder(n) {
		if id, ok := part.(*ast.Ident); ok && id.Name == name {
			return true
		}
	}
	return false
}

func TestAnIfOrSwitchHeaderMayOnlyPrepareItsCondition(t *testing.T) {
	findings := func(statement string) []finding {
		return checkHeaders([]*source{sourceOf(t, "actor/a.go", "func f() { "+statement+" }")})
	}
	for _, plain := range []string{
		"if n > 0 {}",
		"if n := len(queue); n > 0 {}",
		"if n := len(queue); closed {} else if n > 0 {}",
		"if s.file, err = open(); err != nil {}",
		"if next, ok = table[key]; !ok {}",
		"switch n := len(queue); { case n > 0: }",
		"switch m := next(); m.(type) {}",
	} {
		requireFindings(t, findings(plain))
	}
	for _, folded := range []string{
		"if n++; n > 3 {}",
		"if timer.Stop(); done {}",
		"if s.loading = false; done {}",
		"if key = find(); key != 0 {}",
		"if n, err = n+1, send(); err != nil {}",
		"if err = send(); done {}",
		"if n := take(); done { use(n) }",
		"if done {} else if n--; n == 0 {}",
		"switch calls++; kind {}",
		"switch calls++; m.(type) {}",
	} {
		requireFindings(t, findings(folded), "on a line of its own")
	}
}
