package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

func checkValueReceiver(p *program, report reporter) {
	for _, f := range p.funcs {
		self := p.actorOf(f)
		if self == nil || isPointer(self.Type()) {
			continue
		}
		all := p.writes(f.Body)
		for _, w := range all {
			if w.root == self && !indirect(w.steps) && !p.escapesAfter(f, self, w.at.End()) && !p.servesThisTurn(w, all) {
				report(w.at, "%v changes a copy of the actor, because %s has a value receiver: declare it as func (%s *%s) %s",
					w, f.Name, self.Name(), p.typeText(self.Type()), f.Name)
			}
		}
	}
}

// servesThisTurn reports whether w may be meant to last only until the method returns. w is a write
// to a field of an actor with a value receiver, so it is lost at that point. all lists the method's
// writes.
//
// For example, the result is true if w fills in a default that the method then reads. It is false
// if w updates a running total, or creates a map that the method then fills, because the author
// probably expects those changes to last.
func (p *program) servesThisTurn(w write, all []write) bool {
	reads := p.readsAfter(w)
	if w.accumulates && !isNamed(p.TypeOf(w.what), "time.Duration") {
		loop := enclosing[*ast.ForStmt](p, w.at)
		return loop != nil && loop.Cond != nil && slices.ContainsFunc(reads, func(e ast.Expr) bool { return contains(loop.Cond, e.Pos()) })
	}
	return len(reads) > 0 && (w.replaces || !slices.ContainsFunc(all, func(other write) bool {
		steps, ok := other.below(w.place)
		return ok && indirect(steps)
	}))
}

func checkDecideState(p *program, report reporter) {
	for _, f := range p.funcs {
		state := p.stateOf(f, "Decide")
		if state == nil {
			continue
		}
		behaviour, fix := p.signature(f).Recv(), "persist an event, and change the state in Evolve"
		if p.method(behaviour.Type(), "Evolve") == nil {
			fix = "change a copy with cloned maps and slices, and persist the copy"
		}
		all := p.sharedWrites(f, maxCallDepth)
		for _, w := range all {
			isTrial := func(other write) bool { return p.undoes(w, other) || p.undoes(other, w) }
			if w.root == state && indirect(w.steps) && !slices.ContainsFunc(all, isTrial) {
				report(w.at, "%v changes the state in Decide, so the state differs from what is stored: %s", w, fix)
			}
		}
		// A second pass: each position is reported once, and the mistake above is worse.
		for _, w := range all {
			switch {
			case w.root == state && p.isLost(f, w):
				report(w.at, "%v changes Decide's copy of the state, so the change is lost: %s", w, fix)
			case w.root == behaviour && len(w.steps) > 1 && w.steps[0] == pointee && !indirect(w.steps[1:]) && !p.mayBeTransient(f, w):
				report(w.at, "%v keeps state in the behaviour, so the change is never stored: %s", w, fix)
			}
		}
	}
}

// isLost reports whether the write w has no effect: it changes a field of the entity's state that
// the Decide method f received by value, and nothing uses the new value.
func (p *program) isLost(f *ast.FuncDecl, w write) bool {
	return len(w.steps) > 0 && !indirect(w.steps) && !p.escapesAfter(f, w.root, w.at.End()) && !p.clones(w) && len(p.readsAfter(w)) == 0
}

// unsharedBehaviours lists the functions of package troupe that use a behaviour for one actor only.
var unsharedBehaviours = []string{
	"troupe.EventSourcedFunc", "troupe.DurableStateFunc", "troupe.EventSourcedSingleton", "troupe.DurableStateSingleton",
}

// mayBeTransient reports whether the write w, which changes a field of a persistent behaviour, may
// be deliberate even though the field is never stored. It assumes so in any of these cases:
//
//   - w is in a callback.
//   - The method decide takes a lock.
//   - Each entity has its own behaviour value.
func (p *program) mayBeTransient(decide *ast.FuncDecl, w write) bool {
	if w.later || p.locks(decide) {
		return true
	}
	isBehaviour := func(argument ast.Expr) bool {
		t := p.TypeOf(argument)
		if factory, ok := t.(*types.Signature); ok && factory.Results().Len() == 1 {
			t = factory.Results().At(0).Type()
		}
		return named(t) != nil && named(t).Obj() == named(w.root.Type()).Obj()
	}
	return slices.ContainsFunc(everywhere[*ast.CallExpr](p), func(call *ast.CallExpr) bool {
		perEntity := slices.Contains(unsharedBehaviours, p.callee(call)) || p.callsInto(call, module+"/persistence")
		return perEntity && slices.ContainsFunc(call.Args, isBehaviour)
	})
}

func (p *program) clones(w write) bool {
	return p.anyCall(w.at, 1, func(call *ast.CallExpr) bool { return strings.HasSuffix(p.callee(call), ".Clone") })
}

// undoes reports whether the write second reverts the write first, as in code that tries out a
// change and then restores the old value.
func (p *program) undoes(first, second write) bool {
	_, isDeferred := p.parents[second.at].(*ast.DeferStmt)
	if first.at == second.at || !p.follows(first.at, second.at, nil) && !isDeferred && p.function(second.at) == p.function(first.at) {
		return false
	}
	target := types.ExprString(first.what)
	switch undo := second.at.(type) {
	case *ast.CallExpr:
		return p.callee(undo) == "delete" && types.ExprString(&ast.IndexExpr{X: undo.Args[0], Index: undo.Args[1]}) == target
	case *ast.IncDecStmt:
		change, ok := first.at.(*ast.IncDecStmt)
		return ok && change.Tok != undo.Tok && types.ExprString(second.what) == target
	case *ast.AssignStmt:
		change, ok := first.at.(*ast.AssignStmt)
		if !ok || types.ExprString(second.what) != target {
			return false
		}
		if undo.Tok != token.ASSIGN {
			return change.Tok != undo.Tok && types.ExprString(change.Rhs[0]) == types.ExprString(undo.Rhs[0])
		}
		return types.ExprString(p.resolve(undo.Rhs[0])) == target || p.Types[undo.Rhs[0]].Value != nil
	}
	return false
}

// checkDroppedEffect reports a persistence.Effect that is created and then discarded. An effect
// does nothing unless Decide returns it.
func checkDroppedEffect(p *program, report reporter) {
	for _, stmt := range everywhere[*ast.ExprStmt](p) {
		call, ok := stmt.X.(*ast.CallExpr)
		if !ok || !isNamed(p.TypeOf(call), "persistence.Effect") {
			continue
		}
		if p.callsInto(call, module) || p.declaration(call) != nil && !p.inTest(call) && !p.writesArguments(call) {
			report(call, "the effect of %s is dropped, so it never happens: return the effect from Decide", types.ExprString(call.Fun))
		}
	}
}

// writesArguments reports whether a call changes the caller's memory, and so may have a purpose
// besides its result.
func (p *program) writesArguments(call *ast.CallExpr) bool {
	return len(p.changedBy(call, maxCallDepth)) > 0
}
