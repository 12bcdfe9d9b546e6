package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

// takesCurrentRequest are the functions whose second argument must be the request of the current turn.
var takesCurrentRequest = []string{
	"actor.Reply", "actor.ReplyLater", "persistence.Reply", "persistence.ReplyWith", "persistence.ReplyAt", "stream.Reply", "stream.NewEmitter",
}

func checkKeptRequest(p *program, report reporter) {
	for _, call := range everywhere[*ast.CallExpr](p) {
		if request := p.answeredBy(call, callDepthMax); request != nil && p.isKept(call, request, aliasesMax) {
			report(request, "%s is a request of an earlier turn, but the answer goes to the current asker: "+
				"keep later := actor.ReplyLater(ctx, request) in place of the request, and call later.Reply", types.ExprString(request))
		}
	}
}

// answeredBy returns the argument that a call answers as the current request, also through functions of this package, or nil.
func (p *program) answeredBy(call *ast.CallExpr, depth int) ast.Expr {
	if slices.Contains(takesCurrentRequest, p.callee(call)) && len(call.Args) > 1 {
		return call.Args[1]
	}
	f := p.declaration(call)
	selector, _ := ast.Unparen(call.Fun).(*ast.SelectorExpr)
	if method := p.Selections[selector]; f == nil || depth == 0 || method != nil && method.Kind() == types.MethodExpr {
		return nil
	}
	params := slices.Collect(p.signature(f).Params().Variables())
	for inner := range nodes[*ast.CallExpr](f.Body) {
		if i := slices.Index(params, p.variable(p.answeredBy(inner, depth-1))); i >= 0 && i < len(call.Args) {
			return call.Args[i]
		}
	}
	return nil
}

// takesKept reports whether a call takes a request out of the actor: the method changes the actor, and returns a kept request.
func (p *program) takesKept(call *ast.CallExpr, aliases int) bool {
	f := p.declaration(call)
	self := p.actorOf(f)
	if self == nil || !slices.ContainsFunc(p.writesTo(f.Body, 0), func(w write) bool { return w.root == self }) {
		return false
	}
	for stmt := range nodes[*ast.ReturnStmt](f.Body) {
		if len(stmt.Results) > 0 && enclosing[*ast.FuncLit](p, stmt) == nil && p.isKept(stmt, stmt.Results[0], aliases) {
			return true
		}
	}
	return false
}

// isKept reports whether the request comes from memory that outlives the turn of the call.
func (p *program) isKept(call ast.Node, request ast.Expr, aliases int) bool {
	if operand := addressed(request); operand != nil {
		request = operand
	}
	if source, ok := ast.Unparen(request).(*ast.CallExpr); ok {
		return aliases > 0 && p.takesKept(source, aliases-1)
	}
	l, f := p.placeOf(request), enclosing[*ast.FuncDecl](p, call)
	if l.root == nil || aliases == 0 || p.setBefore(call, l) {
		return false
	}
	if l.root == p.actorOf(f) || l.root == p.stateOf(f, "Decide") {
		return true
	}
	if handler := p.handlerAround(call); handler != nil && !contains(handler, l.root.Pos()) && l.root.Kind() != types.PackageVar {
		return true
	}
	value := p.onlyValue(l.root)
	return value != nil && p.isKept(call, value, aliases-1)
}

// setBefore reports whether every way to the call in this turn assigns the field that holds the request.
func (p *program) setBefore(call ast.Node, request place) bool {
	handler := p.handlerAround(call)
	for n := p.parents[call]; n != nil && n != ast.Node(handler); n = p.parents[n] {
		var statements []ast.Stmt
		switch n := n.(type) {
		case *ast.BlockStmt:
			statements = n.List
		case *ast.CaseClause:
			statements = n.Body
		}
		for _, stmt := range statements {
			assign, ok := stmt.(*ast.AssignStmt)
			if !ok || assign.End() > call.Pos() || request.root.Kind() == types.LocalVar && contains(n, request.root.Pos()) {
				continue
			}
			for i, left := range assign.Lhs {
				steps, ok := request.below(p.placeOf(left))
				cleared := p.Types[assign.Rhs[min(i, len(assign.Rhs)-1)]].IsNil()
				if ok && !cleared && !slices.Contains(steps, element) {
					return true
				}
			}
		}
	}
	return false
}

// handlerAround returns the nearest function literal around n that handles later messages, or nil.
func (p *program) handlerAround(n ast.Node) *ast.FuncLit {
	for f := enclosing[*ast.FuncLit](p, n); f != nil; f = enclosing[*ast.FuncLit](p, f) {
		call, ok := p.parents[f].(*ast.CallExpr)
		if ok && (isNamed(p.TypeOf(call), "actor.Func") && p.Types[call.Fun].IsType() ||
			slices.Contains([]string{"actor.Become", "actor.Context.Become", "actor.Context.BecomeStacked"}, p.callee(call))) {
			return f
		}
	}
	return nil
}

func checkReplyError(p *program, report reporter) {
	errorType := types.Universe.Lookup("error").Type().Underlying().(*types.Interface)
	for _, s := range p.sends() {
		if s.kind != answers || !types.Implements(p.TypeOf(s.message), errorType) || types.Implements(p.answerType(s), errorType) {
			continue
		}
		fix := "ctx.Reply(actor.Failure{Err: err})"
		switch p.callee(s.call) {
		case "persistence.Reply", "persistence.Effect.Reply", "persistence.Effects.Reply":
			fix = "Refuse(err), or reply with actor.Failure{Err: err}"
		case "actor.Responder.Reply":
			fix = "Fail(err)"
		}
		report(s.message, "an error is sent as the answer, so the asker doesn't get it as its error: use %s", fix)
	}
}
