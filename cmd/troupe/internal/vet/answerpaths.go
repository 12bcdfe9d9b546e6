package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// progress indicates whether the control flow paths that reach a statement have handled the
// request, by answering, forwarding, stashing or keeping it.
type progress int

const (
	// settled means that every path to the statement may have handled the request, or that no path
	// reaches the statement.
	settled progress = iota
	// partly means that only some paths have handled the request. A later condition may select
	// exactly the remaining paths, so a missing reply is reported only if nothing else can handle
	// the request before the function returns.
	partly
	open // no path to the statement has handled the request
)

// replyPaths searches a message handler for control flow paths that leave a request unanswered. A
// path counts as settled, and isn't reported, once it passes code that may answer, forward, stash
// or keep the request.
type replyPaths struct {
	*program
	names []*types.Var // variables of the analysed code that hold the request whose reply is being checked
	// scope is the block or case clause that handles the request. It is nil while a called function
	// is being analysed.
	scope ast.Node
	depth int
	ends  *[]ast.Node // collects the return statements reached without a reply
}

// closingBrace is an ast.Node for the closing brace of a block, so that a diagnostic can point at
// it.
type closingBrace token.Pos

func (b closingBrace) Pos() token.Pos { return token.Pos(b) }
func (b closingBrace) End() token.Pos { return token.Pos(b) + 1 }

// silentEnds returns the syntax nodes, such as return statements, at which the handler code in body
// can finish without answering the request. scope is the block or case clause that contains body.
func (r replyPaths) silentEnds(body []ast.Stmt, scope ast.Node) (ends []ast.Node) {
	r.ends = &ends
	if r.block(body, open, true) == settled {
		return ends
	}
	if block, ok := scope.(*ast.BlockStmt); ok {
		return append(ends, closingBrace(block.Rbrace))
	}
	return append(ends, scope)
}

// block analyses the statements in list, and returns whether the request has been handled after
// them. at is the state before the first statement. last is true if the function returns directly
// after list.
func (r replyPaths) block(list []ast.Stmt, at progress, last bool) progress {
	for i, stmt := range list {
		if at == settled || at == partly && r.mayHandle(stmt) {
			return settled
		}
		if _, returns := stmt.(*ast.ReturnStmt); returns || at == open {
			at = r.statement(stmt, at, last && i == len(list)-1 || i+1 < len(list) && isReturn(list[i+1]))
		}
	}
	return at
}

func isReturn(stmt ast.Stmt) bool {
	_, ok := stmt.(*ast.ReturnStmt)
	return ok
}

func (r replyPaths) statement(stmt ast.Stmt, at progress, last bool) progress {
	switch stmt := stmt.(type) {
	case *ast.BlockStmt:
		return r.block(stmt.List, at, last)
	case *ast.IfStmt:
		return r.condition(stmt, last)
	case *ast.SwitchStmt:
		if r.mayHandle(stmt.Init) || r.mayHandle(stmt.Tag) {
			return settled
		}
		_, unbounded := r.TypeOf(stmt.Tag).(*types.Basic)
		return r.clauses(stmt.Body, unbounded && r.TypeOf(stmt.Tag) != types.Typ[types.Bool], last)
	case *ast.RangeStmt:
		if r.mayHandle(stmt.X) {
			return settled
		}
		return r.block(stmt.Body.List, open, false) // assume that the loop runs at least once
	case *ast.BranchStmt, *ast.LabeledStmt:
		return settled
	case *ast.ReturnStmt:
		if !r.mayHandle(stmt) {
			*r.ends = append(*r.ends, stmt)
		}
		return settled
	case *ast.ExprStmt:
		if call, ok := stmt.X.(*ast.CallExpr); ok && last && r.leavesOpen(call) {
			return partly
		}
	}
	if r.mayHandle(stmt) {
		return settled
	}
	return at
}

func (r replyPaths) condition(stmt *ast.IfStmt, last bool) progress {
	if r.mayHandle(stmt.Init) || r.mayHandle(stmt.Cond) {
		return settled
	}
	then := r.block(stmt.Body.List, open, last)
	next, chained := stmt.Else.(*ast.IfStmt)
	switch {
	case stmt.Else == nil:
		return merge(open, then, r.leaves(stmt.Body.List))
	case chained && next.Else == nil && then == settled && r.mayHandle(next): // the conditions may be exhaustive
		return settled
	}
	otherwise := r.statement(stmt.Else, open, last)
	if block, ok := stmt.Else.(*ast.BlockStmt); ok && r.leaves(block.List) {
		return then
	}
	return merge(otherwise, then, r.leaves(stmt.Body.List))
}

// clauses analyses the body of a switch, and returns whether the request has been handled after it.
// The cases are assumed to be exhaustive, unless there is no default case and unbounded is true, as
// it is for a switch on a plain int or string.
func (r replyPaths) clauses(body *ast.BlockStmt, unbounded, last bool) progress {
	var results []progress
	for _, c := range body.List {
		clause := c.(*ast.CaseClause)
		if slices.ContainsFunc(clause.List, func(e ast.Expr) bool { return r.mayHandle(e) }) {
			return settled
		}
		unbounded = unbounded && clause.List != nil
		at := r.block(clause.Body, open, last)
		if !r.leaves(clause.Body) {
			results = append(results, at)
		}
	}
	if unbounded {
		results = append(results, open)
	}
	if len(results) == 0 {
		return settled
	}
	return merge(slices.Min(results), slices.Max(results), false)
}

// merge combines the reply states of two control flow paths, path and branch, at the point where
// they join. If left is true, the branch has returned or panicked before that point, so only path
// counts.
func merge(path, branch progress, left bool) progress {
	if left || path == branch {
		return path
	}
	return partly
}

// leaves reports whether a list of statements ends with a return or a panic.
func (r replyPaths) leaves(list []ast.Stmt) bool {
	if len(list) == 0 {
		return false
	}
	final, _ := list[len(list)-1].(*ast.ExprStmt)
	return isReturn(list[len(list)-1]) || final != nil && r.callsAny(final, neverReturns...)
}

// leavesOpen reports whether call delegates the request to a function or callback that can finish
// without answering it.
func (r replyPaths) leavesOpen(call *ast.CallExpr) bool {
	f, others := r.called(call), []ast.Expr(nil)
	if callback := r.continuationOf(call); callback != nil {
		f, others = r.resolve(callback), call.Args[1:len(call.Args)-1]
	}
	if bodyOf(f) == nil || r.depth == 0 || slices.ContainsFunc(others, func(e ast.Expr) bool { return r.mayHandle(e) }) {
		return false
	}
	inner := replyPaths{program: r.program, names: slices.Clone(r.names), depth: r.depth - 1}
	for _, argument := range call.Args {
		switch v := r.receiving(call, argument); {
		case v == nil || r.isContext(argument):
		case slices.Contains(r.names, r.variable(argument)) && r.variable(argument) != nil:
			inner.names = append(inner.names, v)
		case r.mayHandle(argument):
			return false
		}
	}
	selector, _ := call.Fun.(*ast.SelectorExpr)
	return (selector == nil || !r.mayHandle(selector.X)) && r.mayHandle(call) && len(inner.silentEnds(bodyOf(f).List, bodyOf(f))) > 0
}

// mayHandle reports whether the code in n may answer, forward, stash or keep the request, or calls
// a function that never returns. n may be nil.
func (r replyPaths) mayHandle(n ast.Node) bool {
	if n == nil {
		return false
	}
	for id := range nodes[*ast.Ident](n) {
		if r.settles(id) {
			return true
		}
	}
	return r.callsAny(n, neverReturns...)
}

// neverAnswer are the methods of actor.Context that have nothing to do with the current request.
var neverAnswer = []string{
	"Self", "Parent", "Name", "System", "Now", "Log", "Slog", "Tell", "Child", "Children", "Watch", "Unwatch",
	"After", "AfterKey", "Every", "EveryKey", "CancelKey", "HasTimer", "SetReceiveTimeout", "UnstashAll",
}

// neverAnswerFunctions are the typed forms of methods in neverAnswer. They take the actor.Context as
// an argument, which would otherwise count as a possible answer.
var neverAnswerFunctions = []string{"actor.Self", "actor.Tell"}

// askerIsGone lists the errors that indicate that the asker has stopped waiting. Code that mentions
// one of them isn't required to reply.
var askerIsGone = []string{"context.Canceled", "context.DeadlineExceeded", "actor.ErrCancelled"}

// settles reports whether this use of the identifier id may answer, forward, stash or keep the
// request, or makes a reply unnecessary.
func (r replyPaths) settles(id *ast.Ident) bool {
	v, ok := r.Uses[id].(*types.Var)
	if !ok || !r.isContext(id) {
		return ok && (r.passesOn(id) || slices.Contains(askerIsGone, nameOf(v)))
	}
	switch use := r.parents[id].(type) {
	case *ast.SelectorExpr:
		return !slices.Contains(neverAnswer, use.Sel.Name) && !r.selects(r.parents[r.parents[use]])
	case *ast.CallExpr:
		if slices.Contains(neverAnswerFunctions, r.callee(use)) ||
			isNamed(r.parameter(use, slices.Index(use.Args, ast.Expr(id))), "context.Context") {
			return false
		}
		if r.receiving(use, id) != nil && r.depth > 0 {
			return replyPaths{program: r.program, depth: r.depth - 1}.mayHandle(bodyOf(r.called(use)))
		}
	}
	return true
}

// passesOn reports whether id refers to the request and is used in a way that could lead to a
// reply: either the whole request is used, or a field such as a ref, a channel or a function.
func (r replyPaths) passesOn(id *ast.Ident) bool {
	v, ok := r.Uses[id].(*types.Var)
	if !ok || !slices.Contains(r.names, v) {
		return false
	}
	switch use := r.parents[id].(type) {
	case *ast.TypeAssertExpr:
		return !r.selects(use)
	case *ast.SelectorExpr:
		t := r.TypeOf(use)
		_, isFunction := t.Underlying().(*types.Signature)
		return isFunction || isChannel(t) || isNamed(t, "actor.Ref", "actor.PID", "actor.Responder")
	case *ast.CallExpr:
		if param := r.receiving(use, id); param != nil && r.depth > 0 {
			inner := replyPaths{program: r.program, names: []*types.Var{param}, depth: r.depth - 1}
			return inner.mayHandle(bodyOf(r.called(use)))
		}
	}
	return true
}

// selects reports whether n is the type assertion or type switch guard that dispatches the request
// to r.scope, the code being analysed.
func (r replyPaths) selects(n ast.Node) bool {
	_, ok := n.(*ast.TypeAssertExpr)
	return ok && r.scope != nil && contains(r.parents[r.parents[n]], r.scope.Pos())
}
