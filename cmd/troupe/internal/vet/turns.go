package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

// continuations are the functions whose last argument is called in a later turn, with the message and the sender of this turn.
var continuations = []string{"actor.Go", "actor.GoWith", "actor.Await", "actor.AwaitCall", "actor.AskThen", "actor.AskAsThen", "actor.CallThen"}

// becomes are the functions that take the handler of later messages.
var becomes = []string{"actor.Become", "actor.Context.Become", "actor.Context.BecomeStacked"}

// isHandler reports whether the function value e is made the handler of messages.
func (p *program) isHandler(e ast.Expr) bool {
	call, ok := p.parents[e].(*ast.CallExpr)
	return ok && (p.Types[call.Fun].IsType() && isNamed(p.TypeOf(call), "actor.Func") || slices.Contains(becomes, p.callee(call)))
}

// handlerAround returns the nearest function literal around n that handles later messages, or nil.
func (p *program) handlerAround(n ast.Node) *ast.FuncLit {
	for f := enclosing[*ast.FuncLit](p, n); f != nil; f = enclosing[*ast.FuncLit](p, f) {
		if p.isHandler(f) {
			return f
		}
	}
	return nil
}

// isCaptured reports whether v is a variable that a handler around n keeps from turn to turn.
func (p *program) isCaptured(v *types.Var, n ast.Node) bool {
	handler := p.handlerAround(n)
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

// turnAround returns the context of the turn in which n runs, or nil if n may run outside of a turn.
func (p *program) turnAround(n ast.Node) *types.Var {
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

// continuationOf returns the callback if n is a call such as actor.Go, or nil.
func (p *program) continuationOf(n ast.Node) ast.Expr {
	if call, ok := n.(*ast.CallExpr); ok && slices.Contains(continuations, p.callee(call)) {
		return call.Args[len(call.Args)-1]
	}
	return nil
}

// isSet reports whether the function around use assigns l on every path to use in this turn.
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

// setsElement reports whether w sets the element that use reads: both have the same index, or w appends and use reads the last element.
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

// isStale reports whether l, which is a part of an actor, can have the value of an earlier turn at use.
func (p *program) isStale(use ast.Node, l place, depth int) bool {
	f := enclosing[*ast.FuncDecl](p, use)
	switch {
	case f == nil || l.root == nil || p.isSet(use, l):
		return false
	case p.handlerAround(use) != nil || f.Name.Name == "Receive" || f.Name.Name == "Decide":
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

// methodsBeside returns the methods of the type that has the method f.
func (p *program) methodsBeside(f *ast.FuncDecl) []*ast.FuncDecl {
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
