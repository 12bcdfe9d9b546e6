package vet

import (
	"go/ast"
	"go/types"
	"slices"

	"golang.org/x/tools/go/cfg"
)

// shared is a part of a message that refers to the sender's memory.
type shared struct {
	place
	expr    ast.Expr
	address bool // the message has the place's address, and not a copy of its value
}

// includes reports whether the receiver sees a write to l.
func (s shared) includes(l place) bool {
	steps, ok := l.below(s.place)
	return ok && (s.address || indirect(steps))
}

func checkSentMessage(p *program, report reporter) {
	const fix = "send a copy, such as slices.Clone or maps.Clone returns"
	for _, s := range p.sends() {
		f := enclosing[*ast.FuncDecl](p, s.call)
		if s.kind == asks || f == nil {
			continue
		}
		for _, part := range p.sharedBy(s.message, aliasesMax) {
			if w, ok := p.writeAfter(s.call, part); ok {
				report(w.at, "%v changes the message that was sent in line %d, which the receiver may be reading: %s",
					w, p.fset.Position(s.call.Pos()).Line, fix)
			} else if w, in := p.writeInLaterTurn(f, part); in != nil {
				report(s.message, "the message shares %s with the sender, and %v in %s changes it later: %s",
					types.ExprString(part.expr), w, in.Name, fix)
			}
		}
	}
}

// sharedBy returns the variables and fields that a message is made of.
func (p *program) sharedBy(message ast.Expr, aliases int) (all []shared) {
	for _, part := range p.parts(message) {
		s := shared{place: p.placeOf(part), expr: part}
		if operand := addressed(part); operand != nil {
			s = shared{p.placeOf(operand), operand, true}
		}
		if s.root == nil || slices.Contains(s.steps, element) { // the check can't tell elements apart
			continue
		}
		all = append(all, s)
		if value := p.onlyValue(s.root); value != nil && len(s.steps) == 0 && aliases > 0 && !p.fieldAssigned(s.root, message) {
			all = append(all, p.sharedBy(value, aliases-1)...)
		}
	}
	return all
}

// fieldAssigned reports whether a field of the local variable v is assigned before its use.
func (p *program) fieldAssigned(v *types.Var, use ast.Node) bool {
	f := enclosing[*ast.FuncDecl](p, use)
	return f == nil || slices.ContainsFunc(p.writesTo(f, 0), func(w write) bool { return w.root == v && w.at.Pos() < use.Pos() })
}

// writeAfter returns a write to the shared memory that can follow the call in the same function.
func (p *program) writeAfter(call *ast.CallExpr, part shared) (write, bool) {
	body := enclosing[*ast.FuncDecl](p, call).Body
	if literal := enclosing[*ast.FuncLit](p, call); literal != nil {
		body = literal.Body
	}
	for _, w := range p.writes(body) {
		if part.includes(w.place) && enclosing[*ast.FuncLit](p, w.at) == enclosing[*ast.FuncLit](p, call) && p.reaches(body, call, w, part) {
			return w, true
		}
	}
	return write{}, false
}

// reaches reports whether control can flow from the call to the write while the written place is the memory that was sent.
func (p *program) reaches(body *ast.BlockStmt, call *ast.CallExpr, w write, part shared) bool {
	if p.replacedBetween(body, part.expr.Pos(), call.Pos(), w.place) {
		return false // the message was built earlier, and the sender has other memory by now
	}
	visited := map[*cfg.Block]bool{}
	var search func(b *cfg.Block, from int) bool
	search = func(b *cfg.Block, from int) bool {
		if loop, ok := b.Stmt.(*ast.RangeStmt); ok && b.Kind == cfg.KindRangeLoop && contains(loop, w.root.Pos()) {
			return false // each iteration has its own variables
		}
		for _, n := range b.Nodes[from:] {
			if contains(n, w.at.Pos()) {
				return true
			}
			if p.replaces(n, w.place) {
				return false
			}
		}
		return slices.ContainsFunc(b.Succs, func(next *cfg.Block) bool {
			seen := visited[next]
			visited[next] = true
			return !seen && search(next, 0)
		})
	}
	for _, b := range cfg.New(body, func(c *ast.CallExpr) bool { return p.callee(c) != "panic" }).Blocks {
		if i := slices.IndexFunc(b.Nodes, func(n ast.Node) bool { return contains(n, call.Pos()) }); i >= 0 {
			return search(b, i+1)
		}
	}
	return false
}

// writeInLaterTurn returns a write, and its method, that changes the part of an actor's state that f sends.
func (p *program) writeInLaterTurn(f *ast.FuncDecl, part shared) (write, *ast.FuncDecl) {
	stateOf := func(f *ast.FuncDecl) *types.Var {
		if self := p.actorOf(f); self != nil {
			return self
		}
		return p.stateOf(f, "Decide", "Evolve")
	}
	if part.root != stateOf(f) || len(part.steps) == 0 && p.actorOf(f) != nil || p.stopsSelf(part.expr) {
		return write{}, nil
	}
	owner := named(p.signature(f).Recv().Type()).Obj()
	for _, other := range p.funcs {
		state := stateOf(other)
		if state == nil || named(p.signature(other).Recv().Type()).Obj() != owner || other.Name.Name == "PreStart" {
			continue
		}
		for _, w := range p.sharedWrites(other, callDepthMax) {
			l := place{part.root, w.steps}
			if w.root == state && part.includes(l) && !p.replacedBetween(f.Body, f.Pos(), f.End(), l) {
				return w, other
			}
		}
	}
	return write{}, nil
}

// stopsSelf reports whether the actor stops itself later in the block that contains n, so that no turn follows.
func (p *program) stopsSelf(n ast.Node) bool {
	var block ast.Node = enclosing[*ast.BlockStmt](p, n)
	if clause := enclosing[*ast.CaseClause](p, n); clause != nil && contains(block, clause.Pos()) {
		block = clause
	}
	for call := range nodes[*ast.CallExpr](block) {
		if p.callee(call) == "actor.Context.Stop" && call.Pos() > n.Pos() {
			if who, ok := call.Args[0].(*ast.CallExpr); ok && p.callee(who) == "actor.Context.Self" {
				return true
			}
		}
	}
	return false
}
