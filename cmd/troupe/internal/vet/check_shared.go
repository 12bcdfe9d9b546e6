package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

const sharedFix = "give the goroutine copies, and change the actor in the callback of actor.Go or for a message"

// checkSharedState reports an access to the actor's fields on another goroutine, which races with
// later turns.
func checkSharedState(p *program, report reporter) {
	for _, l := range p.launches {
		f := enclosing[*ast.FuncDecl](p, l.value)
		self := p.actorOf(f)
		if l.code == nil || self == nil && p.enclosingHandler(l.value) == nil || p.isJoined(l) || p.holdsMessagesBack(f) {
			continue
		}
		guarded := p.runsAlone(f, l)
		for _, w := range p.writesOf(l) {
			isState := w.root == self && indirect(w.steps) || w.root != self && p.isCaptured(w.root, l.value)
			if isState && !w.later && (!guarded || w.root == self && p.isUsedInTurns(f, l, w.place)) {
				report(w.at, "%v changes the actor on another goroutine, while the actor handles other messages: %s", w, sharedFix)
			}
		}
		if literal, ok := l.code.(*ast.FuncLit); ok && self != nil && !guarded && !p.synchronizes(literal) {
			p.checkSharedReads(f, literal, report)
		}
	}
}

// writesOf returns the writes that the goroutine l makes, in terms of the variables of the function
// that starts it. It returns nil if the goroutine uses a lock.
func (p *program) writesOf(l launch) (all []write) {
	if p.synchronizes(l.code) {
		return nil
	}
	if _, isLiteral := l.code.(*ast.FuncLit); isLiteral {
		return p.sharedWrites(l.code, maxCallDepth)
	}
	if stmt, ok := l.start.(*ast.GoStmt); ok && stmt.Call.Fun == l.value {
		return p.changedBy(stmt.Call, maxCallDepth)
	}
	for _, w := range p.sharedWrites(l.code, maxCallDepth) {
		if w.root.Kind() == types.RecvVar && indirect(w.steps) {
			w.place, w.at, w.what = p.throughReceiver(l.value, w.place), l.value, &ast.CallExpr{Fun: l.value}
			all = append(all, w)
		}
	}
	return slices.DeleteFunc(all, func(w write) bool { return w.root == nil })
}

// synchronizes reports whether a function, or a function that it calls, uses a lock or a sync.Once.
func (p *program) synchronizes(f ast.Node) bool {
	return p.anyCall(bodyOf(f), maxCallDepth, func(call *ast.CallExpr) bool { return slices.Contains(lockers, p.callee(call)) })
}

// holdsMessagesBack reports whether any method of the actor type that f belongs to stashes
// messages. Such an actor may be deferring all messages while its goroutine runs, so there may be
// no race.
func (p *program) holdsMessagesBack(f *ast.FuncDecl) bool {
	return f == nil || slices.ContainsFunc(append(p.siblingMethods(f), f), func(m *ast.FuncDecl) bool { return p.callsAny(m, "actor.Context.Stash") })
}

// runsAlone reports whether the actor appears to run at most one instance of the goroutine l at a
// time. That is assumed if f, the method that starts the goroutine, is a lifecycle hook or sets a
// boolean flag, or if the goroutine's completion callback schedules a timer for the next run.
func (p *program) runsAlone(f *ast.FuncDecl, l launch) bool {
	schedulesNext := func(call *ast.CallExpr) bool { return senders[p.callee(call)].kind == schedules }
	if callback := p.continuationOf(l.start); callback != nil && p.anyCall(callback, 1, schedulesNext) {
		return true
	}
	if p.callsAny(f.Body, "sync/atomic.Bool.Store", "sync/atomic.Bool.Swap", "sync/atomic.Bool.CompareAndSwap") {
		return true
	}
	return isHook(f) || slices.ContainsFunc(p.writesTo(f.Body, 0), func(w write) bool {
		flag, _ := p.TypeOf(w.what).(*types.Basic)
		return flag != nil && flag.Kind() == types.Bool && !w.later && p.together(w.at, l.value)
	})
}

// isUsedInTurns reports whether an actor uses its field at location l while it handles messages. f
// is any method of that actor. Uses on other goroutines and in lifecycle hooks don't count, nor do
// uses in the statement that starts the goroutine being checked.
func (p *program) isUsedInTurns(f *ast.FuncDecl, goroutine launch, l place) bool {
	for _, method := range p.siblingMethods(f) {
		for e := range nodes[*ast.SelectorExpr](method.Body) {
			used := p.placeOf(e)
			if used.root != p.actorOf(method) || isHook(method) || p.mayRunOffTurn(e) || p.runsLater(e, method) || contains(goroutine.start, e.Pos()) {
				continue
			}
			if rest, ok := l.below(place{l.root, used.steps}); ok && !slices.ContainsFunc(rest, isField) {
				return true
			}
		}
	}
	return false
}

// checkSharedReads reports an actor's field that goroutine reads while the actor's turns increment
// it, append to it, or modify its map entries. Plain assignments are ignored, because such a field
// may be set only once, before the goroutine starts.
func (p *program) checkSharedReads(f *ast.FuncDecl, goroutine *ast.FuncLit, report reporter) {
	self, own := p.actorOf(f), p.writes(goroutine.Body)
	for e := range nodes[*ast.SelectorExpr](goroutine.Body) {
		read := p.placeOf(e)
		if read.root != self || !indirect(read.steps) || p.runsLater(e, goroutine) || slices.ContainsFunc(own, func(w write) bool { return w.overlaps(read) }) {
			continue
		}
		for _, method := range p.siblingMethods(f) {
			changes := func(w write) bool {
				steps, ok := (place{self, w.steps}).below(read)
				return ok && w.root == p.actorOf(method) && !p.mayRunOffTurn(w.at) &&
					(len(steps) == 0 && w.accumulates || slices.Equal(steps, []string{element}) && isMap(p.TypeOf(e)))
			}
			if !isHook(method) && p.isEntry(method) && slices.ContainsFunc(p.sharedWrites(method, maxCallDepth), changes) {
				report(e, "%s is read on another goroutine, while %s changes it: %s", types.ExprString(e), method.Name, sharedFix)
				return
			}
		}
	}
}

func isMap(t types.Type) bool {
	_, ok := t.Underlying().(*types.Map)
	return ok
}
