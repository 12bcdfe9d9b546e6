package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

// handling describes the part of a message handler that deals with one type of request.
type handling struct {
	function ast.Node
	// scope is the code that handles the request: a function's body, a case of a type switch, or
	// the block that a type assertion guards.
	scope   ast.Node
	body    []ast.Stmt
	request types.Type
	names   []*types.Var // variables that hold the request
}

func checkNoReply(p *program, report reporter) {
	for _, h := range p.handlings() {
		const fix = "so the asker waits until its timeout"
		if f, ok := h.function.(*ast.FuncDecl); ok && f.Name.Name == "Decide" {
			for _, stmt := range p.silentDecisions(h) {
				report(stmt, "the effect has no reply to the %s, %s: use persistence.Reply or Refuse", p.typeText(h.request), fix)
			}
			continue
		}
		paths := replyPaths{program: p, names: h.names, scope: h.scope, depth: maxCallDepth}
		if paths.isHandledAround(h) {
			continue
		}
		for _, end := range paths.silentEnds(h.body, h.scope) {
			report(end, "the %s gets no answer on this path, %s: reply, call actor.ReplyError, or call ctx.Unhandled", p.typeText(h.request), fix)
		}
	}
}

// handlings finds the code for each request type in the package's message handlers, such as Receive
// and Decide. It skips test files, whose actors may omit a reply on purpose.
func (p *program) handlings() (all []handling) {
	for _, f := range p.funcs {
		byRuntime := f.Name.Name == "Receive" && p.actorOf(f) != nil || p.stateOf(f, "Decide") != nil || slices.ContainsFunc(p.references[f], p.isHandler)
		if byRuntime && !p.inTest(f) && !slices.ContainsFunc(p.calls[f], func(call *ast.CallExpr) bool { return !p.inTest(call) }) {
			all = append(all, p.handlingsIn(f)...)
		}
	}
	for _, f := range everywhere[*ast.FuncLit](p) {
		if p.isHandler(f) && !p.inTest(f) {
			all = append(all, p.handlingsIn(f)...)
		}
	}
	return slices.DeleteFunc(all, func(h handling) bool { return len(h.body) == 0 || !isRequest(h.request) })
}

func (p *program) handlingsIn(f ast.Node) (all []handling) {
	var message *types.Var
	if params := p.parameters(f); len(params) == 2 {
		message = params[1]
		all = append(all, handling{f, bodyOf(f), bodyOf(f).List, message.Type(), params[1:]})
	}
	for assertion := range nodes[*ast.TypeAssertExpr](bodyOf(f)) {
		source, _ := p.resolve(assertion.X).(*ast.CallExpr)
		isMessage := message != nil && p.variable(assertion.X) == message || source != nil && p.callee(source) == "actor.Context.Message"
		if !isMessage || p.function(assertion) != f {
			continue
		}
		outer := []*types.Var{message, p.variable(assertion.X)}
		switch stmt := p.parents[p.parents[assertion]].(type) {
		case *ast.TypeSwitchStmt:
			for _, c := range stmt.Body.List {
				if clause := c.(*ast.CaseClause); len(clause.List) == 1 {
					v, _ := p.Implicits[clause].(*types.Var)
					all = append(all, handling{f, clause, clause.Body, p.TypeOf(clause.List[0]), append(slices.Clip(outer), v)})
				}
			}
		case *ast.IfStmt:
			if init, ok := stmt.Init.(*ast.AssignStmt); ok && len(init.Lhs) == 2 && p.variable(stmt.Cond) == p.variable(init.Lhs[1]) {
				all = append(all, handling{f, stmt.Body, stmt.Body.List, p.TypeOf(assertion.Type), append(outer, p.variable(init.Lhs[0]))})
			}
		}
	}
	return all
}

// isRequest reports whether t is a struct that embeds actor.Returns.
func isRequest(t types.Type) bool {
	if named(t) == nil {
		return false
	}
	s, ok := named(t).Underlying().(*types.Struct)
	return ok && slices.ContainsFunc(slices.Collect(s.Fields()), func(f *types.Var) bool { return f.Embedded() && isNamed(f.Type(), "actor.Returns") })
}

// silentDecisions returns the return statements of a Decide whose effect is certain to have no reply.
func (p *program) silentDecisions(h handling) (all []*ast.ReturnStmt) {
	for stmt := range nodes[*ast.ReturnStmt](h.scope) {
		if len(stmt.Results) == 1 && p.function(stmt) == h.function && p.isSilentEffect(stmt.Results[0], maxCallDepth) && !p.mayPassOn(h, stmt) {
			all = append(all, stmt)
		}
	}
	return all
}

// mayPassOn reports whether the handler code h uses its request in a way that lets other code
// reply, either in the return statement stmt or on a path to it. Passing on the whole request
// counts, and so does using a ref, channel or function in the request.
func (p *program) mayPassOn(h handling, stmt *ast.ReturnStmt) bool {
	paths := replyPaths{program: p, names: h.names, scope: h.scope, depth: maxCallDepth}
	for id := range nodes[*ast.Ident](h.scope) {
		if paths.passesOn(id) && (contains(stmt, id.Pos()) || p.follows(id, stmt, nil)) {
			return true
		}
	}
	return false
}

func (p *program) isSilentEffect(e ast.Expr, depth int) bool {
	call, ok := p.resolve(e).(*ast.CallExpr)
	if !ok || depth == 0 {
		return false
	}
	switch p.callee(call) {
	case "persistence.Effects.Persist", "persistence.StateEffects.Persist", "persistence.Effects.None":
		return true
	case "persistence.Effect.Tag", "persistence.Effect.Remind", "persistence.Effect.CancelReminder", "persistence.Effect.ThenUnstash":
		method, ok := call.Fun.(*ast.SelectorExpr)
		return ok && p.isSilentEffect(method.X, depth)
	}
	return slices.ContainsFunc(p.results(call), func(result ast.Expr) bool { return p.isSilentEffect(result, depth-1) })
}

// isHandledAround reports whether the request may be answered, forwarded, stashed or kept by code
// that runs before or after h.scope in the same function.
func (r replyPaths) isHandledAround(h handling) bool {
	for id := range nodes[*ast.Ident](bodyOf(h.function)) {
		if !contains(h.scope, id.Pos()) && r.settles(id) && (r.follows(id, h.body[0], nil) || r.follows(h.body[0], id, nil)) {
			return true
		}
	}
	return false
}
