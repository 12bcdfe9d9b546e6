package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// progress says whether the paths that arrive at a statement have dealt with the request.
type progress int

const (
	settled progress = iota // all have, or may have, or none arrives
	partly                  // some have. Later conditions may select the others, so only the end of the function proves anything
	open                    // none has
)

// replyPaths follows the paths through a handler. Whatever may answer, forward, stash or keep the request settles a path.
type replyPaths struct {
	*program
	names []*types.Var // of the request
	scope ast.Node     // of the handling; nil in the functions that it calls
	depth int
	ends  *[]ast.Node // of the paths that aren't settled
}

// closingBrace is the end of a function, as the place of a report.
type closingBrace token.Pos

func (b closingBrace) Pos() token.Pos { return token.Pos(b) }
func (b closingBrace) End() token.Pos { return token.Pos(b) + 1 }

// silentEnds returns the places at which body can end without an answer.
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

// block returns the progress after a list of statements. last says that the function ends with the list.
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
		return r.block(stmt.Body.List, open, false) // the collection may never be empty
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

// clauses returns the progress after a switch. Its cases count as exhaustive unless the values are unbounded.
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

// merge returns the progress where a path meets a branch. A branch that has left the block doesn't arrive.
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

// leavesOpen reports whether a call hands the request to a function or callback that has a path without an answer.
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

// mayHandle reports whether n, which may be nil, may deal with the request.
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

// askerIsGone are the errors after which nobody waits for an answer.
var askerIsGone = []string{"context.Canceled", "context.DeadlineExceeded", "actor.ErrCancelled"}

// settles reports whether this use of a name may deal with the request.
func (r replyPaths) settles(id *ast.Ident) bool {
	v, ok := r.Uses[id].(*types.Var)
	if !ok || !r.isContext(id) {
		return ok && (r.passesOn(id) || slices.Contains(askerIsGone, nameOf(v)))
	}
	switch use := r.parents[id].(type) {
	case *ast.SelectorExpr:
		return !slices.Contains(neverAnswer, use.Sel.Name) && !r.selects(r.parents[r.parents[use]])
	case *ast.CallExpr:
		if isNamed(r.parameter(use, slices.Index(use.Args, ast.Expr(id))), "context.Context") {
			return false
		}
		if r.receiving(use, id) != nil && r.depth > 0 {
			return replyPaths{program: r.program, depth: r.depth - 1}.mayHandle(bodyOf(r.called(use)))
		}
	}
	return true
}

// passesOn reports whether id is the request, and is used as a whole or for a field through which an answer can go.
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

// selects reports whether n is the type assertion that leads to the handling.
func (r replyPaths) selects(n ast.Node) bool {
	_, ok := n.(*ast.TypeAssertExpr)
	return ok && r.scope != nil && contains(r.parents[r.parents[n]], r.scope.Pos())
}
