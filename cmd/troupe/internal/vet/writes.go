package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// write describes an assignment, increment or call that modifies a memory location.
type write struct {
	place
	at ast.Node
	// what is the expression that a diagnostic names for this write: the target of an assignment or
	// increment, or the call that modifies the memory.
	what ast.Expr

	// true if the assigned value shares no memory with the old value, unlike s = append(s, x).
	replaces    bool
	clears      bool // true if the assigned value is nil or an empty composite literal
	accumulates bool // the new value builds on the old one, as with += or append
	later       bool // the write is in a function literal that may run after its function has returned
}

func (w write) String() string {
	if call, ok := w.what.(*ast.CallExpr); ok {
		return "the call of " + types.ExprString(call.Fun)
	}
	return "the assignment to " + types.ExprString(w.what)
}

// detaches reports whether w reassigns a pointer, slice or map on the path to the location l, so
// that l denotes different memory afterwards.
func (w write) detaches(l place) bool {
	steps, ok := l.below(w.place)
	return ok && w.replaces && indirect(steps)
}

// changesElements are the functions that change the elements of their first argument.
var changesElements = []string{
	"clear", "copy", "delete", "maps.Copy", "maps.DeleteFunc", "maps.Insert",
	"slices.Compact", "slices.CompactFunc", "slices.Delete", "slices.DeleteFunc", "slices.Replace", "slices.Reverse",
	"slices.Sort", "slices.SortFunc", "slices.SortStableFunc",
	"sort.Float64s", "sort.Ints", "sort.Slice", "sort.SliceStable", "sort.Strings",
}

// writes returns the memory writes in the syntax tree root. It includes the writes that called
// functions of the analysed package make through their arguments.
func (p *program) writes(root ast.Node) []write { return p.writesTo(root, maxCallDepth) }

func (p *program) writesTo(root ast.Node, depth int) (all []write) {
	for n := range ast.Preorder(root) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for i := range n.Lhs {
				if n.Tok != token.DEFINE {
					all = append(all, p.assignment(n, i))
				}
			}
		case *ast.IncDecStmt:
			all = append(all, write{place: p.placeOf(n.X), at: n, what: n.X, accumulates: true})
		case *ast.CallExpr:
			all = append(all, p.changedBy(n, depth)...)
		}
	}
	all = slices.DeleteFunc(all, func(w write) bool { return w.root == nil })
	for i, w := range all {
		all[i].later = w.later || p.runsLater(w.at, root)
	}
	return all
}

// assignment returns the write that stmt makes to stmt.Lhs[i].
func (p *program) assignment(stmt *ast.AssignStmt, i int) write {
	w := write{place: p.placeOf(stmt.Lhs[i]), at: stmt, what: stmt.Lhs[i]}
	value := ast.Unparen(stmt.Rhs[min(i, len(stmt.Rhs)-1)])
	w.replaces = stmt.Tok == token.ASSIGN && !p.reuses(value, w.place) && !p.initializes(w)
	w.accumulates = stmt.Tok == token.ADD_ASSIGN || stmt.Tok == token.SUB_ASSIGN
	switch value := value.(type) {
	case *ast.Ident:
		w.clears = p.Types[value].IsNil()
	case *ast.CompositeLit:
		w.clears = len(value.Elts) == 0
	case *ast.BinaryExpr:
		w.accumulates = w.accumulates || (value.Op == token.ADD || value.Op == token.SUB) && p.placeOf(value.X).is(w.place)
	case *ast.CallExpr:
		w.accumulates = w.accumulates || p.callee(value) == "append" && p.placeOf(value.Args[0]).is(w.place)
	}
	return w
}

// reuses reports whether e may reuse the backing array of the slice at location l, because e
// reslices that slice or appends to it.
func (p *program) reuses(e ast.Expr, l place) bool {
	if call, ok := ast.Unparen(e).(*ast.CallExpr); ok && p.callee(call) == "append" {
		e = call.Args[0]
	}
	if slice, ok := ast.Unparen(e).(*ast.SliceExpr); ok && (slice.High == nil || slice.Slice3) {
		return false // s[n:] moves past the old elements, and s[:n:n] has no spare capacity
	}
	return p.placeOf(e).is(l)
}

// initializes reports whether w is a lazy initialisation, as in "if x == nil { x = ... }". Such a
// write never replaces existing memory.
func (p *program) initializes(w write) bool {
	guard, _ := p.parents[p.parents[w.at]].(*ast.IfStmt)
	if guard == nil || !contains(guard.Body, w.at.Pos()) {
		return false
	}
	test, ok := guard.Cond.(*ast.BinaryExpr)
	return ok && test.Op == token.EQL && p.Types[test.Y].IsNil() && p.placeOf(test.X).is(w.place)
}

// initializesFor reports whether the memory at location l is newly allocated when n runs, because
// the lazy initialisation w precedes n in the same "if x == nil" block.
func (p *program) initializesFor(w write, n ast.Node, l place) bool {
	steps, ok := l.below(w.place)
	return ok && indirect(steps) && w.at.End() <= n.Pos() && contains(p.parents[w.at], n.Pos()) && p.initializes(w)
}

// summary is the key under which a result of sharedWrites is cached.
type summary struct {
	function ast.Node
	depth    int
}

// sharedWrites returns the writes of the function f, with one entry for each alias of the written
// location. It omits writes through a pointer, slice or map that f may already have reassigned,
// because they needn't affect the caller's memory. The result is cached, so the caller must not
// modify it.
func (p *program) sharedWrites(f ast.Node, depth int) (all []write) {
	if known, ok := p.summaries.Load(summary{f, depth}); ok {
		return known.([]write)
	}
	own := p.writesTo(bodyOf(f), depth)
	for _, w := range own {
		for _, l := range p.aliases(w.place) {
			if slices.ContainsFunc(own, func(earlier write) bool { return earlier.detaches(l) && p.follows(earlier.at, w.at, nil) }) {
				break
			}
			if slices.ContainsFunc(own, func(earlier write) bool { return p.initializesFor(earlier, w.at, l) }) {
				break
			}
			w.place = l
			all = append(all, w)
		}
	}
	p.summaries.Store(summary{f, depth}, all)
	return all
}

// changedBy returns the writes that call makes through its receiver and arguments, in terms of the
// caller's variables.
func (p *program) changedBy(call *ast.CallExpr, depth int) (all []write) {
	name := p.callee(call)
	if slices.Contains(changesElements, name) || name == "append" && p.truncated(call.Args[0]) {
		return []write{{place: p.placeOf(call.Args[0]).then(element), at: call, what: call}}
	}
	f := p.declaration(call)
	if f == nil || depth == 0 || p.locks(f) {
		return nil
	}
	for _, w := range p.sharedWrites(f, depth-1) {
		if !indirect(w.steps) || p.inOtherCase(w, p.signature(f), call) {
			continue
		}
		w.place, w.at, w.what = p.atCaller(call, w.place), call, call
		if !slices.ContainsFunc(all, w.equals) {
			all = append(all, w)
		}
	}
	return all
}

func (w write) equals(other write) bool {
	return w.is(other.place) && w.replaces == other.replaces && w.clears == other.clears && w.accumulates == other.accumulates && w.later == other.later
}

// inOtherCase reports whether call can be assumed not to perform the write w, which is in the
// called function. That is so if w is inside a type switch on a parameter, in a case that doesn't
// match the concrete type of call's argument. sig is the called function's signature.
func (p *program) inOtherCase(w write, sig *types.Signature, call *ast.CallExpr) bool {
	stmt := enclosing[*ast.TypeSwitchStmt](p, w.at)
	if stmt == nil {
		return false
	}
	for subject := range nodes[*ast.TypeAssertExpr](stmt.Assign) {
		i := slices.Index(slices.Collect(sig.Params().Variables()), p.variable(subject.X))
		if i < 0 || i >= len(call.Args) || types.IsInterface(p.TypeOf(call.Args[i])) {
			continue
		}
		matches := func(e ast.Expr) bool { return types.AssignableTo(p.TypeOf(call.Args[i]), p.TypeOf(e)) }
		return !slices.ContainsFunc(stmt.Body.List, func(clause ast.Stmt) bool {
			return contains(clause, w.at.Pos()) && slices.ContainsFunc(clause.(*ast.CaseClause).List, matches)
		})
	}
	return false
}

var lockers = []string{"sync.Mutex.Lock", "sync.RWMutex.Lock", "sync.RWMutex.RLock", "sync.Locker.Lock", "sync.Once.Do"}

// locks reports whether f locks a mutex or uses a sync.Once. The checks assume that such a function
// shares memory on purpose.
func (p *program) locks(f *ast.FuncDecl) bool { return p.callsAny(f.Body, lockers...) }

// truncated reports whether appending to the slice e can overwrite existing elements. That is the
// case if e has the form s[:n], or is a variable or field that is reset with s = s[:0].
func (p *program) truncated(e ast.Expr) bool {
	slice, ok := ast.Unparen(e).(*ast.SliceExpr)
	if ok {
		return slice.High != nil && !slice.Slice3
	}
	f := enclosing[*ast.FuncDecl](p, e)
	if f == nil {
		return false
	}
	v := p.fieldOrVariable(e)
	ofActor := p.actorOf(f) != nil && p.placeOf(e).root == p.actorOf(f)
	return v != nil && slices.ContainsFunc(p.values[v], func(value ast.Expr) bool {
		slice, ok := value.(*ast.SliceExpr)
		return ok && !slice.Slice3 && slice.High != nil && types.ExprString(slice.High) == "0" && p.fieldOrVariable(slice.X) == v &&
			(ofActor || contains(f, value.Pos()) && types.ExprString(slice.X) == types.ExprString(e))
	})
}

// escapesAfter reports whether changes to the variable v may outlive the function f. That is
// assumed if, after the source position pos, f uses v as a whole (for example by returning or
// passing it), binds v in a method value, or captures v in a closure.
func (p *program) escapesAfter(f *ast.FuncDecl, v *types.Var, pos token.Pos) bool {
	for id := range nodes[*ast.Ident](f.Body) {
		if p.Uses[id] != v {
			continue
		}
		if literal := enclosing[*ast.FuncLit](p, id); literal != nil && literal.End() > pos {
			return true
		}
		selector, selects := p.parents[id].(*ast.SelectorExpr)
		call, _ := p.parents[selector].(*ast.CallExpr)
		methodValue := selects && p.Selections[selector].Kind() == types.MethodVal && (call == nil || call.Fun != selector)
		if id.Pos() > pos && (!selects || methodValue) {
			return true
		}
	}
	return false
}

// readsAfter returns the expressions that may read the value that w has written. w must write to a
// variable or one of its fields directly, not through a pointer, slice or map.
func (p *program) readsAfter(w write) (all []ast.Expr) {
	for _, e := range p.reads(w.root) {
		for isOperand(p.parents[e], e) && p.placeOf(p.parents[e].(ast.Expr)).root != nil {
			e = p.parents[e].(ast.Expr)
		}
		if p.isAssigned(e) || !p.placeOf(e).overlaps(w.place) || !p.follows(w.at, e, nil) && !p.runsLater(e, p.function(w.at)) {
			continue
		}
		method, _ := p.parents[e].(*ast.SelectorExpr)
		if steps, _ := w.below(p.placeOf(e)); method == nil || len(steps) == 0 || p.mayRead(p.declarationNamed(method), steps[0], maxCallDepth) {
			all = append(all, e)
		}
	}
	return all
}

// isOperand reports whether outer has the form e.name or e[i].
func isOperand(outer ast.Node, e ast.Expr) bool {
	switch outer := outer.(type) {
	case *ast.SelectorExpr:
		return outer.X == e
	case *ast.IndexExpr:
		return outer.X == e
	}
	return false
}

// mayRead reports whether method may read the named field of its receiver. If method is nil,
// because it is declared in another package, the result is true.
func (p *program) mayRead(method ast.Node, field string, depth int) bool {
	f, ok := method.(*ast.FuncDecl)
	if !ok || depth == 0 {
		return true
	}
	return slices.ContainsFunc(p.reads(p.signature(f).Recv()), func(e ast.Expr) bool {
		selector, ok := p.parents[e].(*ast.SelectorExpr)
		switch {
		case !ok || len(p.Selections[selector].Index()) > 1:
			return true
		case p.Selections[selector].Kind() == types.FieldVal:
			return selector.Sel.Name == field && !p.isAssigned(selector)
		}
		return p.mayRead(p.declarationNamed(selector), field, depth-1)
	})
}
