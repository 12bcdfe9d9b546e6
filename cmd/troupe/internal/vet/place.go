package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// place is memory that is reached from a variable.
type place struct {
	root  *types.Var // nil: unknown
	steps []string   // names of fields, and the steps below
}

// The steps that follow a reference, and so leave the memory of the variable itself.
const (
	pointee = "*"
	element = "[]" // any element of a slice or a map
)

func (l place) then(steps ...string) place { return place{l.root, slices.Concat(l.steps, steps)} }

// below returns the steps from outer to l, if outer contains l.
func (l place) below(outer place) (steps []string, ok bool) {
	n := len(outer.steps)
	if l.root == nil || l.root != outer.root || n > len(l.steps) || !slices.Equal(l.steps[:n], outer.steps) {
		return nil, false
	}
	return l.steps[n:], true
}

// indirect reports whether the steps follow a reference. A copy of the value shares the memory behind a reference.
func indirect(steps []string) bool {
	return slices.Contains(steps, pointee) || slices.Contains(steps, element)
}

func (p *program) placeOf(e ast.Expr) place {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return place{root: p.variable(e)}
	case *ast.SelectorExpr:
		s := p.Selections[e]
		if s == nil {
			return place{root: p.variable(e.Sel)}
		}
		if s.Kind() == types.FieldVal {
			l, _ := fields(p.placeOf(e.X), s.Recv(), s.Index())
			return l
		}
	case *ast.StarExpr:
		return p.placeOf(e.X).then(pointee)
	case *ast.IndexExpr:
		if _, inline := p.TypeOf(e.X).Underlying().(*types.Array); inline {
			return p.placeOf(e.X).then("array element")
		}
		return p.placeOf(e.X).then(element)
	case *ast.SliceExpr:
		return p.placeOf(e.X)
	case *ast.TypeAssertExpr:
		return p.placeOf(e.X)
	}
	return place{}
}

// fields follows a path of field indexes from l, which has type t. It returns the last field and its type.
func fields(l place, t types.Type, path []int) (place, types.Type) {
	for _, i := range path {
		if pointer, ok := t.Underlying().(*types.Pointer); ok {
			l, t = l.then(pointee), pointer.Elem()
		}
		s, ok := t.Underlying().(*types.Struct)
		if !ok {
			return place{}, t
		}
		l, t = l.then(s.Field(i).Name()), s.Field(i).Type()
	}
	return l, t
}

// addressed returns the operand if e is &operand, or nil.
func addressed(e ast.Expr) ast.Expr {
	if u, ok := ast.Unparen(e).(*ast.UnaryExpr); ok && u.Op == token.AND {
		return u.X
	}
	return nil
}

// through returns the place that the steps reach from the value of e. The place is unknown if the steps stay within a copy of the value.
func (p *program) through(e ast.Expr, steps []string) place {
	if operand := addressed(e); operand != nil && len(steps) > 0 && steps[0] == pointee {
		return p.placeOf(operand).then(steps[1:]...)
	}
	if !indirect(steps) {
		return place{}
	}
	return p.placeOf(e).then(steps...)
}

// aliasesMax limits the chain of local variables that a check follows.
const aliasesMax = 8

// aliases returns l, followed by the names of the same memory in the variables from which l's root was copied.
func (p *program) aliases(l place) (all []place) {
	for ; l.root != nil && len(all) < aliasesMax; l = p.through(p.onlyValue(l.root), l.steps) {
		all = append(all, l)
	}
	return all
}

// replaces reports whether n assigns a new value to a variable or field on the way to l, so that l is other memory afterwards.
func (p *program) replaces(n ast.Node, l place) bool {
	switch n := n.(type) {
	case *ast.ValueSpec:
		return slices.ContainsFunc(n.Names, func(id *ast.Ident) bool { return p.variable(id) == l.root })
	case *ast.AssignStmt:
		for i, left := range n.Lhs {
			if p.variable(left) == l.root && p.Defs[ast.Unparen(left).(*ast.Ident)] != nil {
				return true
			}
			steps, ok := l.below(p.placeOf(left))
			if ok && indirect(steps) && !p.reuses(n.Rhs[min(i, len(n.Rhs)-1)], p.placeOf(left)) {
				return true
			}
		}
	}
	return false
}

// reuses reports whether e is a slice of l, or appends to such a slice.
func (p *program) reuses(e ast.Expr, l place) bool {
	if call, ok := ast.Unparen(e).(*ast.CallExpr); ok && p.callee(call) == "append" {
		e = call.Args[0]
	}
	if slice, ok := ast.Unparen(e).(*ast.SliceExpr); ok && (slice.High == nil || slice.Slice3) {
		return false // the rest of a buffer, or a slice without capacity
	}
	steps, ok := p.placeOf(e).below(l)
	return ok && len(steps) == 0
}

// replacedBetween reports whether a statement of body between two positions replaces l.
func (p *program) replacedBetween(body ast.Node, from, to token.Pos, l place) bool {
	for n := range nodes[*ast.AssignStmt](body) {
		if n.Pos() > from && n.End() <= to && p.replaces(n, l) {
			return true
		}
	}
	return false
}
