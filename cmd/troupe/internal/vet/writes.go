package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// write is a change of memory.
type write struct {
	place
	at ast.Node
	// what is the changed expression, or the call that changes the memory.
	what ast.Expr
}

func (w write) String() string {
	if call, ok := w.what.(*ast.CallExpr); ok {
		return "the call of " + types.ExprString(call.Fun)
	}
	return "the assignment to " + types.ExprString(w.what)
}

// changesElements are the functions that change the elements of their first argument.
var changesElements = []string{
	"clear", "copy", "delete", "maps.Copy", "maps.DeleteFunc", "maps.Insert",
	"slices.Compact", "slices.CompactFunc", "slices.Delete", "slices.DeleteFunc", "slices.Replace", "slices.Reverse",
	"slices.Sort", "slices.SortFunc", "slices.SortStableFunc",
	"sort.Float64s", "sort.Ints", "sort.Slice", "sort.SliceStable", "sort.Strings",
}

// callDepthMax limits the nested calls in which a check looks for writes.
const callDepthMax = 3

// writes returns the writes in root, with those that functions of this package make through their arguments.
func (p *program) writes(root ast.Node) []write { return p.writesTo(root, callDepthMax) }

func (p *program) writesTo(root ast.Node, depth int) (all []write) {
	for n := range ast.Preorder(root) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, left := range n.Lhs {
				if n.Tok != token.DEFINE {
					all = append(all, write{p.placeOf(left), n, left})
				}
			}
		case *ast.IncDecStmt:
			all = append(all, write{p.placeOf(n.X), n, n.X})
		case *ast.CallExpr:
			for _, l := range p.changedBy(n, depth) {
				all = append(all, write{l, n, n})
			}
		}
	}
	return slices.DeleteFunc(all, func(w write) bool { return w.root == nil })
}

// sharedWrites returns the writes of f under all their names, except those to memory that f has replaced before.
func (p *program) sharedWrites(f *ast.FuncDecl, depth int) (all []write) {
	for _, w := range p.writesTo(f.Body, depth) {
		for _, l := range p.aliases(w.place) {
			if p.replacedBetween(f.Body, l.root.Pos(), w.at.Pos(), l) {
				break
			}
			all = append(all, write{l, w.at, w.what})
		}
	}
	return all
}

// changedBy returns the caller's places that a call changes.
func (p *program) changedBy(call *ast.CallExpr, depth int) (all []place) {
	name := p.callee(call)
	if slices.Contains(changesElements, name) || name == "append" && p.truncated(call.Args[0]) {
		return []place{p.placeOf(call.Args[0]).then(element)}
	}
	f := p.declaration(call)
	if f == nil || depth == 0 {
		return nil
	}
	sig := p.signature(f)
	selector, _ := ast.Unparen(call.Fun).(*ast.SelectorExpr)
	method := p.Selections[selector]
	if sig.Recv() != nil && (method == nil || method.Kind() != types.MethodVal) || p.locks(f) {
		return nil
	}
	for _, w := range p.sharedWrites(f, depth-1) {
		if !indirect(w.steps) || p.inOtherCase(w, sig, call) {
			continue
		}
		if w.root == sig.Recv() {
			all = append(all, p.throughReceiver(selector.X, method, w))
		}
		for i := range min(sig.Params().Len(), len(call.Args)) {
			if w.root == sig.Params().At(i) && !(sig.Variadic() && i == sig.Params().Len()-1) {
				all = append(all, p.through(call.Args[i], w.steps))
			}
		}
	}
	return all
}

// inOtherCase reports whether w is in a case of a type switch on a parameter, and the call's argument doesn't match that case.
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

// throughReceiver translates a method's write into a place of the caller, which has called the method on operand.
func (p *program) throughReceiver(operand ast.Expr, method *types.Selection, w write) place {
	l, t := fields(p.placeOf(operand), method.Recv(), method.Index()[:len(method.Index())-1])
	switch given, wanted := isPointer(t), isPointer(w.root.Type()); {
	case wanted && !given:
		return l.then(w.steps[1:]...)
	case given && !wanted:
		return l.then(pointee).then(w.steps...)
	}
	return l.then(w.steps...)
}

func isPointer(t types.Type) bool {
	_, ok := t.Underlying().(*types.Pointer)
	return ok
}

// locks reports whether f takes a mutex. Memory under a mutex is shared on purpose.
func (p *program) locks(f *ast.FuncDecl) bool {
	for call := range nodes[*ast.CallExpr](f.Body) {
		if name := p.callee(call); name == "sync.Mutex.Lock" || name == "sync.RWMutex.Lock" {
			return true
		}
	}
	return false
}

// truncated reports whether e is a slice whose elements an append overwrites: s[:n], or a variable or field that is set to its own s[:0].
func (p *program) truncated(e ast.Expr) bool {
	slice, ok := ast.Unparen(e).(*ast.SliceExpr)
	if ok {
		return slice.High != nil && !slice.Slice3
	}
	f := enclosing[*ast.FuncDecl](p, e)
	if f == nil {
		return false
	}
	for assign := range nodes[*ast.AssignStmt](f) {
		slice, ok := assign.Rhs[0].(*ast.SliceExpr)
		if text := types.ExprString(e); ok && !slice.Slice3 && slice.High != nil && types.ExprString(slice.High) == "0" &&
			types.ExprString(assign.Lhs[0]) == text && types.ExprString(slice.X) == text {
			return true
		}
	}
	return false
}

// escapesAfter reports whether f uses v as a whole after pos, so that changes of v can outlive f.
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
