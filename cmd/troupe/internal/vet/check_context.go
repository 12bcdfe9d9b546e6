package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// runsConcurrently has the functions that run an argument on another goroutine, with the index of that argument.
var runsConcurrently = map[string]int{
	"actor.Go": 1, "actor.Await": 1, "actor.Executor.Go": 0, "actor.Clock.AfterFunc": 1, "actor.System.Promise": 1, "actor.Latch.Notify": 0,
	"stream.Reply": 2, "time.AfterFunc": 1, "context.AfterFunc": 1, "sync.WaitGroup.Go": 0,
	"golang.org/x/sync/errgroup.Group.Go": 0, "golang.org/x/sync/errgroup.Group.TryGo": 0,
}

// safeAnywhere are the methods of actor.Context that any goroutine may call.
var safeAnywhere = []string{"Self", "Parent", "Name", "System", "Now", "Deadline", "Done", "Err", "Value"}

const escapeFix = "use actor.Go for slow work, or take later := actor.ReplyLater(ctx, request) in the turn and call later.Reply"

func checkContextEscape(p *program, report reporter) {
	escapes := func(ctx ast.Expr) {
		report(ctx, "%s is used on another goroutine, but is valid only in its turn: %s", types.ExprString(ctx), escapeFix)
	}
	for _, stmt := range everywhere[*ast.GoStmt](p) {
		p.contextsOfFunction(stmt.Call.Fun, escapes)
		if method, ok := stmt.Call.Fun.(*ast.SelectorExpr); ok && p.Selections[method] != nil {
			p.contextsIn(method.X, aliasesMax, escapes)
		}
		for _, arg := range stmt.Call.Args {
			p.contextsIn(arg, aliasesMax, escapes)
		}
	}
	for _, call := range everywhere[*ast.CallExpr](p) {
		if i, ok := runsConcurrently[p.callee(call)]; ok && i < len(call.Args) {
			p.contextsOfFunction(call.Args[i], escapes)
		}
	}
	for _, stmt := range everywhere[*ast.SendStmt](p) {
		if ch, ok := p.TypeOf(stmt.Chan).Underlying().(*types.Chan); ok && !isNamed(ch.Elem(), "context.Context") {
			p.contextsIn(stmt.Value, aliasesMax, escapes)
		}
	}
	for _, s := range p.sends() {
		p.contextsIn(s.message, aliasesMax, func(ctx ast.Expr) {
			report(ctx, "%s is sent in a message, but is valid only in its turn: send ctx.Self() or actor.ReplyLater(ctx, request)",
				types.ExprString(ctx))
		})
	}
	for _, stmt := range everywhere[*ast.AssignStmt](p) {
		p.checkKeptContext(stmt, report)
	}
}

// checkKeptContext reports a context that is assigned to a field of the actor or to a package variable.
func (p *program) checkKeptContext(stmt *ast.AssignStmt, report reporter) {
	if stmt.Tok != token.ASSIGN || len(stmt.Lhs) != len(stmt.Rhs) {
		return
	}
	for i, left := range stmt.Lhs {
		root := p.placeOf(left).root
		if root == nil || root.Kind() != types.PackageVar && root != p.actorOf(enclosing[*ast.FuncDecl](p, stmt)) {
			continue
		}
		if isNamed(p.TypeOf(left), "context.Context") {
			continue
		}
		p.contextsIn(stmt.Rhs[i], aliasesMax, func(ctx ast.Expr) {
			report(ctx, "%s is kept in %s, but is valid only in its turn: pass it as an argument, or keep actor.ReplyLater(ctx, request)",
				types.ExprString(ctx), types.ExprString(left))
		})
	}
}

// contextsIn calls found for each context that the value e holds or captures, and that needs its turn.
func (p *program) contextsIn(e ast.Expr, aliases int, found func(ast.Expr)) {
	for _, part := range p.parts(e) {
		switch value := p.onlyValue(p.variable(part)); {
		case p.isContext(part):
			if p.needsTurn(part) {
				found(part)
			}
		case value != nil && aliases > 0 && !isNamed(p.TypeOf(part), "context.Context"):
			p.contextsIn(value, aliases-1, found)
		default:
			p.contextsOfFunction(part, found)
		}
	}
}

func (p *program) isContext(e ast.Expr) bool { return isNamed(p.TypeOf(e), "actor.Context") }

// contextsOfFunction calls found for each context that the function value e captures and that needs its turn.
func (p *program) contextsOfFunction(e ast.Expr, found func(ast.Expr)) {
	if value := p.onlyValue(p.variable(e)); value != nil {
		e = value
	}
	switch e := ast.Unparen(e).(type) {
	case *ast.SelectorExpr:
		if p.Selections[e] != nil && p.isContext(e.X) && p.needsTurn(e.X) {
			found(e.X)
		}
	case *ast.FuncLit:
		for id := range nodes[*ast.Ident](e.Body) {
			if v := p.variable(id); v != nil && !contains(e, v.Pos()) && p.isContext(id) && p.needsTurn(id) {
				found(id)
				return
			}
		}
	}
}

// needsTurn reports whether this use of a context is allowed only in the turn. Most uses as a context.Context are safe anywhere.
func (p *program) needsTurn(ctx ast.Expr) bool {
	switch use := p.parents[ctx].(type) {
	case *ast.SelectorExpr:
		return !slices.Contains(safeAnywhere, use.Sel.Name)
	case *ast.CallExpr:
		if spec, ok := senders[p.callee(use)]; ok && spec.kind == asks {
			return true // an ask recognizes the actor's context, and blocks the actor's turn
		}
		return !isNamed(p.parameter(use, slices.Index(use.Args, ctx)), "context.Context")
	case *ast.KeyValueExpr:
		return !isNamed(p.TypeOf(use.Key), "context.Context")
	case *ast.CompositeLit:
		s, ok := p.TypeOf(use).Underlying().(*types.Struct)
		return !ok || !isNamed(s.Field(slices.Index(use.Elts, ctx)).Type(), "context.Context")
	}
	return true
}

// parts returns the values that e consists of: the elements of literals, the operands of append, or e itself.
func (p *program) parts(e ast.Expr) (all []ast.Expr) {
	var inner []ast.Expr
	switch e := ast.Unparen(e).(type) {
	case *ast.CompositeLit:
		inner = e.Elts
	case *ast.KeyValueExpr:
		inner = []ast.Expr{e.Value}
	case *ast.UnaryExpr:
		if _, literal := e.X.(*ast.CompositeLit); !literal {
			return []ast.Expr{e}
		}
		inner = []ast.Expr{e.X}
	case *ast.CallExpr:
		if p.callee(e) != "append" || e.Ellipsis.IsValid() {
			return []ast.Expr{e}
		}
		inner = e.Args
	default:
		return []ast.Expr{e}
	}
	for _, e := range inner {
		all = append(all, p.parts(e)...)
	}
	return all
}
