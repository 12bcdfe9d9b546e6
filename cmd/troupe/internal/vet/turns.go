package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

// continuations lists the functions whose last argument is a callback that runs in a later turn of
// the actor. The callback sees the message and the sender of the turn that made the call.
var continuations = []string{"actor.Go", "actor.GoWith", "actor.Await", "actor.AskThen", "actor.AskAsThen", "actor.CallThen"}

// becomes lists the functions that install a new handler for an actor's later messages.
var becomes = []string{"actor.Become", "actor.Context.Become", "actor.Context.BecomeStacked"}

// isHandler reports whether the function value e is used as a message handler, by being converted
// to actor.Func or passed to Become.
func (p *program) isHandler(e ast.Expr) bool {
	call, ok := p.parents[e].(*ast.CallExpr)
	return ok && (p.Types[call.Fun].IsType() && isNamed(p.TypeOf(call), "actor.Func") || slices.Contains(becomes, p.callee(call)))
}

// enclosingHandler returns the nearest function literal around n that handles later messages, or nil.
func (p *program) enclosingHandler(n ast.Node) *ast.FuncLit {
	for f := enclosing[*ast.FuncLit](p, n); f != nil; f = enclosing[*ast.FuncLit](p, f) {
		if p.isHandler(f) {
			return f
		}
	}
	return nil
}

// isCaptured reports whether the message handler literal that encloses n captures the local
// variable v, so that v keeps its value between turns.
func (p *program) isCaptured(v *types.Var, n ast.Node) bool {
	handler := p.enclosingHandler(n)
	return handler != nil && !contains(handler, v.Pos()) && v.Kind() != types.PackageVar
}

// contextOf returns the parameter of a function that is an actor's context, or nil.
func (p *program) contextOf(f ast.Node) *types.Var {
	for _, v := range p.parameters(f) {
		if isNamed(v.Type(), "actor.Context") {
			return v
		}
	}
	return nil
}

// enclosingTurn returns the actor.Context parameter of the turn in which n runs, or nil if n may run
// outside of a turn.
func (p *program) enclosingTurn(n ast.Node) *types.Var {
	for f := p.function(n); f != nil && !p.isConcurrent(f); f = p.function(f) {
		if ctx := p.contextOf(f); ctx != nil {
			return ctx
		}
		if literal, ok := f.(*ast.FuncLit); ok && !p.runsAtOnce(literal) && p.continuationOf(p.parents[literal]) != literal {
			break
		}
	}
	return nil
}

// continuationOf returns the completion callback that n passes, if n is a call of a function such
// as actor.Go or actor.AskThen. Otherwise it returns nil.
func (p *program) continuationOf(n ast.Node) ast.Expr {
	if call, ok := n.(*ast.CallExpr); ok && slices.Contains(continuations, p.callee(call)) {
		return call.Args[len(call.Args)-1]
	}
	return nil
}

// isSet reports whether the enclosing function assigns the location l, within the same turn, on
// every control flow path to the node use.
func (p *program) isSet(use ast.Node, l place) bool {
	f := enclosing[*ast.FuncDecl](p, use)
	if f == nil {
		return false
	}
	sets := slices.DeleteFunc(p.writes(f.Body), func(w write) bool {
		steps, contained := l.below(w.place)
		return !contained || w.clears || slices.Contains(l.steps, element) && !p.setsElement(w, use, steps)
	})
	for n := use; n != nil; n = p.function(n) {
		if !p.reachable(n, func(passed ast.Node) bool {
			return slices.ContainsFunc(sets, func(w write) bool { return contains(passed, w.at.Pos()) && !p.runsLater(w.at, passed) })
		}) {
			return true
		}
		if literal, ok := p.function(n).(*ast.FuncLit); !ok || p.isHandler(literal) || p.isConcurrent(literal) {
			break
		}
	}
	return false
}

// setsElement reports whether the write w sets the slice or map element that is read in the node
// use. Either both have the same index expression, or w appends and the read is of the last
// element.
func (p *program) setsElement(w write, use ast.Node, steps []string) bool {
	target := types.ExprString(w.what)
	for e := range nodes[*ast.IndexExpr](use) {
		read := types.ExprString(e)
		if read == target || w.accumulates && len(steps) > 0 && read == target+"[len("+target+") - 1]" {
			return true
		}
	}
	return false
}

// isStale reports whether the location l, which is part of an actor's state, may still hold a value
// from an earlier turn when the node use is executed.
func (p *program) isStale(use ast.Node, l place, depth int) bool {
	f := enclosing[*ast.FuncDecl](p, use)
	switch {
	case f == nil || l.root == nil || p.isSet(use, l):
		return false
	case p.enclosingHandler(use) != nil || f.Name.Name == "Receive" || f.Name.Name == "Decide":
		return true
	case len(p.calls[f])+len(p.references[f]) == 0: // an unexported method may be called through an interface, in the same turn
		return f.Name.IsExported() && p.actorOf(f) != nil
	case depth == 0 || l.root != p.signature(f).Recv():
		return false
	}
	return slices.ContainsFunc(p.calls[f], func(call *ast.CallExpr) bool { return p.isStale(call, p.atCaller(call, l), depth-1) }) ||
		slices.ContainsFunc(p.references[f], func(e ast.Expr) bool {
			return p.isHandler(e) || p.continuationOf(p.parents[e]) == e && p.isStale(e, p.throughReceiver(e, l), depth-1)
		})
}

// siblingMethods returns all methods that have the same receiver type as f, including f.
func (p *program) siblingMethods(f *ast.FuncDecl) []*ast.FuncDecl {
	owner := func(f *ast.FuncDecl) types.Object {
		if f.Recv == nil {
			return nil
		}
		return named(p.signature(f).Recv().Type()).Obj()
	}
	return slices.DeleteFunc(slices.Clone(p.funcs), func(other *ast.FuncDecl) bool { return other.Recv == nil || owner(other) != owner(f) })
}

// isHook reports whether f runs at the beginning or the end of an actor's life, and not for a message.
func isHook(f *ast.FuncDecl) bool {
	return slices.Contains([]string{"PreStart", "PostStop", "PreRestart", "PostRestart"}, f.Name.Name)
}
