package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

// waitsFor lists the functions that block until the actor in their second argument has replied or
// stopped.
var waitsFor = []string{"actor.Ask", "actor.AskAs", "actor.Call", "actor.GracefulStop", "actor.AwaitTermination"}

func checkSelfAsk(p *program, report reporter) {
	for _, call := range everywhere[*ast.CallExpr](p) {
		if slices.Contains(waitsFor, p.callee(call)) && len(call.Args) > 1 {
			p.checkWait(call, call.Args[1], maxCallDepth, report)
		}
	}
}

// checkWait reports a diagnostic if call, which blocks waiting for the actor target, runs in that
// same actor's turn. If target is a parameter, the check continues in the callers, up to depth
// levels.
func (p *program) checkWait(call *ast.CallExpr, target ast.Expr, depth int, report reporter) {
	if _, started := p.parents[call].(*ast.GoStmt); started {
		return
	}
	if p.isSelf(target, p.enclosingTurn(call), maxAliases) {
		report(target, "the actor waits for itself in its own turn, so the wait can't succeed: call a method, or use actor.CallThen")
		return
	}
	f, v := enclosing[*ast.FuncDecl](p, call), p.variable(p.resolve(target))
	if f == nil || v == nil || depth == 0 || p.runsLater(call, f) || p.comparesRefs(f) {
		return
	}
	for _, outer := range p.calls[f] {
		for _, argument := range p.arguments(outer, v) {
			p.checkWait(outer, argument, depth-1, report)
		}
	}
}

// comparesRefs reports whether f compares actor refs. If so, f may be checking for its own ref to
// avoid waiting for itself.
func (p *program) comparesRefs(f *ast.FuncDecl) bool {
	for test := range nodes[*ast.BinaryExpr](f.Body) {
		if isNamed(p.TypeOf(test.X), "actor.Ref", "actor.PID") {
			return true
		}
	}
	return false
}

// isSelf reports whether e is certain to be the ref of the actor with the context ctx.
func (p *program) isSelf(e ast.Expr, ctx *types.Var, depth int) bool {
	if ctx == nil || depth == 0 {
		return false
	}
	switch e := p.resolve(e).(type) {
	case *ast.CallExpr:
		method, _ := e.Fun.(*ast.SelectorExpr)
		switch p.callee(e) {
		case "actor.Self":
			return p.variable(e.Args[0]) == ctx
		case "actor.Context.Self":
			return method != nil && p.variable(method.X) == ctx
		case "actor.Narrow":
			return p.isSelf(e.Args[0], ctx, depth-1)
		case "actor.Ref.PID":
			return method != nil && p.isSelf(method.X, ctx, depth-1)
		}
		results := p.results(e)
		return len(results) == 1 && slices.ContainsFunc(e.Args, func(arg ast.Expr) bool {
			return p.variable(arg) == ctx && p.isSelf(results[0], p.receiving(e, arg), depth-1)
		})
	case *ast.SelectorExpr:
		return p.isActorOfTurn(e.X, ctx) && p.onlyGetsSelf(p.fieldOrVariable(e), depth-1)
	}
	return false
}

// isActorOfTurn reports whether e is the receiver of the actor's method that has the parameter ctx.
func (p *program) isActorOfTurn(e ast.Expr, ctx *types.Var) bool {
	self := p.actorOf(p.owner(ctx))
	return self != nil && p.variable(e) == self
}

// onlyGetsSelf reports whether an actor's unexported field is assigned at least once, and every
// assignment stores that actor's own ref.
func (p *program) onlyGetsSelf(field *types.Var, depth int) bool {
	values := p.values[field]
	return len(values) > 0 && !field.Exported() && !slices.ContainsFunc(values, func(value ast.Expr) bool {
		stmt, ok := p.parents[value].(*ast.AssignStmt)
		if !ok || len(stmt.Lhs) != 1 {
			return true
		}
		ctx := p.enclosingTurn(stmt)
		target, ok := stmt.Lhs[0].(*ast.SelectorExpr)
		return !ok || !p.isSelf(value, ctx, depth) || !p.isActorOfTurn(target.X, ctx)
	})
}
