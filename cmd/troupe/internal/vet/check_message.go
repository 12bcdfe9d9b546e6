package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

// shared describes a pointer, slice or map in a message that may refer to memory which the sender
// can still modify.
type shared struct {
	place
	expr ast.Expr
	// read is the syntax node at which the sender reads the pointer, slice or map that it puts into
	// the message.
	read ast.Node
	// address is set if the message holds the address of the sender's variable or field, rather
	// than a copy of its value.
	address bool
}

// includes reports whether a write to the location l would change s, the memory that a message
// shares with its sender, so that the message's receiver could see the write.
func (s shared) includes(l place) bool {
	steps, ok := l.below(s.place)
	return ok && (s.address || indirect(steps))
}

func checkSentMessage(p *program, report reporter) {
	for _, s := range p.sends() {
		if s.kind == asks || s.kind == schedules || s.to != nil && p.isSelf(s.to, p.enclosingTurn(s.call), maxAliases) {
			continue
		}
		for _, part := range p.sharedBy(s.message, maxAliases) {
			p.checkShared(s.call, s.message, part, maxCallDepth, report)
		}
	}
}

// checkShared reports a diagnostic if the sender modifies part, which is memory that message refers
// to, after call has sent the message. If part comes from a parameter, the check continues in the
// callers, up to depth levels.
func (p *program) checkShared(call *ast.CallExpr, message ast.Expr, part shared, depth int, report reporter) {
	const fix = "send a copy, such as slices.Clone or maps.Clone returns"
	f := enclosing[*ast.FuncDecl](p, call)
	if f == nil || part.root == nil || p.locks(f) {
		return
	}
	if w, ok := p.writeAfter(call, part); ok {
		report(w.at, "%v changes the message that was sent in line %d, which the receiver may be reading: %s", w, p.fset.Position(call.Pos()).Line, fix)
		return
	}
	if w, in := p.writeInLaterTurn(call, part); in != nil {
		report(message, "the message shares %s with the sender, and %v in %s changes it later: %s", types.ExprString(part.expr), w, in.Name, fix)
		return
	}
	if depth == 0 || part.root == p.actorOf(f) || p.owner(part.root) != f || p.isReplacedAround(call, part.contents(), 0) {
		return
	}
	for _, outer := range p.calls[f] {
		for _, argument := range p.arguments(outer, part.root) {
			for _, given := range p.sharedAtCaller(outer, argument, part, maxAliases) {
				p.checkShared(outer, argument, given, depth-1, report)
			}
		}
	}
}

// contents returns a location inside the memory that the message shares with its sender. Callers
// use it to test whether an assignment makes the sender stop referring to that memory.
func (s shared) contents() place {
	if s.address {
		return s.place
	}
	return s.then(element)
}

// sharedAtCaller rewrites part, which is memory that a message shares with a parameter or the
// receiver of the called function, in terms of the argument that call passes for it.
func (p *program) sharedAtCaller(call *ast.CallExpr, argument ast.Expr, part shared, depth int) []shared {
	switch {
	case len(part.steps) == 0 && !part.address && part.root.Kind() == types.ParamVar:
		return p.sharedBy(argument, depth)
	case part.address && !indirect(part.steps): // the address of the function's own copy
		return nil
	}
	part.place, part.read = p.atCaller(call, part.place), call
	return []shared{part}
}

// sharedBy returns the sender's variables and fields from which message is built, and with which it
// may therefore share memory.
func (p *program) sharedBy(message ast.Expr, depth int) (all []shared) {
	for _, part := range p.parts(message) {
		if call, ok := part.(*ast.CallExpr); ok && depth > 0 {
			all = append(all, p.sharedByResult(call, depth/2)...)
			continue
		}
		if window, ok := part.(*ast.SliceExpr); ok && window.Low != nil { // later writes may be to other elements
			continue
		}
		s := shared{place: p.placeOf(part), expr: part, read: part}
		if operand := addressed(part); operand != nil {
			s = shared{p.placeOf(operand), operand, operand, true}
		}
		if s.root == nil || isNamed(p.TypeOf(part), "actor.Ref", "actor.PID") || slices.Contains(s.steps, element) { // the check can't tell elements apart
			continue
		}
		all = append(all, s)
		if value := p.onlyValue(s.root); value != nil && len(s.steps) == 0 && depth > 0 && !p.fieldAssigned(s.root, message) {
			all = append(all, p.sharedBy(value, depth-1)...)
		}
	}
	return all
}

// sharedByResult returns the parts of call's receiver and arguments with which its result may share
// memory. It handles conversions and calls of functions in the analysed package.
func (p *program) sharedByResult(call *ast.CallExpr, depth int) (all []shared) {
	if p.Types[call.Fun].IsType() && !isString(p.TypeOf(call)) {
		return p.sharedBy(call.Args[0], depth)
	}
	for _, result := range p.results(call) {
		for _, part := range p.sharedBy(result, depth) {
			if p.owner(part.root) != p.declaration(call) || p.replacesPartOf(result, part) {
				continue
			}
			for _, argument := range p.arguments(call, part.root) {
				all = append(all, p.sharedAtCaller(call, argument, part, depth)...)
			}
		}
	}
	return slices.DeleteFunc(all, func(s shared) bool { return s.root == nil })
}

// replacesPartOf reports whether the function that returns the expression result also reassigns a
// location that overlaps part, the memory that result refers to. For example, a method may return
// the slice in s.items and set s.items to nil. The returned slice is then no longer shared with s.
func (p *program) replacesPartOf(result ast.Expr, part shared) bool {
	return slices.ContainsFunc(p.writes(enclosing[*ast.FuncDecl](p, result).Body), func(w write) bool { return w.replaces && w.overlaps(part.place) })
}

func isString(t types.Type) bool {
	basic, ok := t.Underlying().(*types.Basic)
	return ok && basic.Info()&types.IsString != 0
}

// fieldAssigned reports whether the local variable v, or a part of it, is written earlier in the
// source than the node use.
func (p *program) fieldAssigned(v *types.Var, use ast.Node) bool {
	f := enclosing[*ast.FuncDecl](p, use)
	return f == nil || slices.ContainsFunc(p.writes(f), func(w write) bool { return w.root == v && w.at.Pos() < use.Pos() })
}

// writeAfter finds a write to part, the memory that a message shares with its sender, that can run
// after the send call in the same function. The boolean reports whether there is one.
func (p *program) writeAfter(call *ast.CallExpr, part shared) (write, bool) {
	f := p.function(call)
	all := p.writes(bodyOf(f))
	for _, w := range all {
		if !part.includes(w.place) || p.function(w.at) != f || w.later || w.at == ast.Node(call) && !p.follows(call, call, nil) {
			continue
		}
		detaches := func(n ast.Node) bool {
			if next, ok := n.(nextIteration); ok {
				return contains(next.loop, w.root.Pos()) // each iteration has its own variables
			}
			return contains(n, w.root.Pos()) || p.mayAwaitReceiver(n) ||
				slices.ContainsFunc(all, func(r write) bool { return contains(n, r.at.Pos()) && r.detaches(w.place) })
		}
		// The sender may have pointed its variable at new memory between building the message and
		// sending it.
		early := slices.ContainsFunc(all, func(r write) bool {
			return r.detaches(w.place) && r.at.End() > part.read.Pos() && r.at.Pos() < call.End()
		})
		if !early && !p.mayExclude(call, w.at) && p.follows(call, w.at, detaches) {
			return w, true
		}
	}
	return write{}, false
}

// mayAwaitReceiver reports whether n blocks, for example in an ask or a channel receive. After such
// a wait, the receiver of an earlier message may have finished using that message.
func (p *program) mayAwaitReceiver(n ast.Node) bool {
	return p.callsAny(n, waitsFor...) || slices.ContainsFunc(slices.Collect(ast.Preorder(n)), p.waits)
}

// writeInLaterTurn finds a write by which a later turn can modify part, the piece of an actor's
// state that call has sent in a message. It returns the write and the method that makes it. The
// method is nil if there is no such write.
func (p *program) writeInLaterTurn(call *ast.CallExpr, part shared) (write, *ast.FuncDecl) {
	stateOf := func(f *ast.FuncDecl) *types.Var {
		if self := p.actorOf(f); self != nil {
			return self
		}
		return p.stateOf(f, "Decide", "Evolve")
	}
	f := enclosing[*ast.FuncDecl](p, call)
	if part.root != stateOf(f) || len(part.steps) == 0 && p.actorOf(f) != nil || p.stopsSelf(call) {
		return write{}, nil
	}
	for _, other := range p.siblingMethods(f) {
		state := stateOf(other)
		if state == nil || isHook(other) || !p.isEntry(other) {
			continue
		}
		for _, w := range p.sharedWrites(other, maxCallDepth) {
			l := place{part.root, w.steps}
			if w.root == state && part.includes(l) && !p.isReplacedAround(call, l, maxCallDepth) {
				return w, other
			}
		}
	}
	return write{}, nil
}

// isReplacedAround reports whether an actor may give up its access to the memory at l in the turn
// that runs the code n. Later turns then can't modify that memory, so it is safe to send in a
// message. There are two cases:
//
//   - The turn reassigns the pointer, slice or map that leads to l, as in a.items = nil.
//   - A caller of the function that contains n stops the actor.
//
// The search follows callers up to depth levels.
func (p *program) isReplacedAround(n ast.Node, l place, depth int) bool {
	f := enclosing[*ast.FuncDecl](p, n)
	if f == nil || l.root == nil {
		return false
	}
	return slices.ContainsFunc(p.writes(f.Body), func(w write) bool { return w.detaches(l) && p.together(w.at, n) }) ||
		depth > 0 && slices.ContainsFunc(p.calls[f], func(call *ast.CallExpr) bool {
			return p.stopsSelf(call) || p.isReplacedAround(call, p.atCaller(call, l), depth-1)
		})
}

// stopsSelf reports whether the actor may stop itself in the turn in which n runs, so that no turn
// follows.
func (p *program) stopsSelf(n ast.Node) bool {
	f := enclosing[*ast.FuncDecl](p, n)
	if f == nil {
		return false
	}
	stops := func(call *ast.CallExpr) bool {
		return p.callee(call) == "actor.Context.Stop" && p.callsAny(p.resolve(call.Args[0]), "actor.Context.Self", "actor.Self")
	}
	for call := range nodes[*ast.CallExpr](f.Body) {
		if p.anyCall(call, 1, stops) && p.together(n, call) {
			return true
		}
	}
	return isHook(f) && f.Name.Name != "PreStart"
}
