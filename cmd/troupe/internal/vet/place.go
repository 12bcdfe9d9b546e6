package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// place identifies a memory location by a variable and an access path. For example, if a is a
// pointer, a.items[i] has the root a and the steps "*", "items" and "[]".
type place struct {
	root  *types.Var // variable at which the access path starts; nil if unknown
	steps []string   // access path: field names, "*" (dereference) and "[]" (element)
}

// These steps of an access path go through a pointer, slice or map, so they lead outside the
// variable's own memory.
const (
	pointee = "*"
	element = "[]" // any element of a slice or a map
)

func (l place) then(steps ...string) place { return place{l.root, slices.Concat(l.steps, steps)} }

// below returns the access path that leads from the location outer to l. ok is false unless l is
// outer or is reached through it.
func (l place) below(outer place) (steps []string, ok bool) {
	n := len(outer.steps)
	if l.root == nil || l.root != outer.root || n > len(l.steps) || !slices.Equal(l.steps[:n], outer.steps) {
		return nil, false
	}
	return l.steps[n:], true
}

func (l place) is(other place) bool {
	steps, ok := l.below(other)
	return ok && len(steps) == 0
}

// overlaps reports whether one of two places contains the other.
func (l place) overlaps(other place) bool {
	_, inner := l.below(other)
	_, outer := other.below(l)
	return inner || outer
}

func isField(step string) bool { return token.IsIdentifier(step) }

// indirect reports whether the access path steps goes through a pointer, slice or map. If so, a
// copy of the starting value shares the memory at the end of the path.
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
			if l, t := fields(place{}, s.Recv(), s.Index()); t != nil {
				return p.part(e.X, l.steps...)
			}
		}
	case *ast.StarExpr:
		return p.placeOf(e.X).then(pointee)
	case *ast.IndexExpr:
		if _, inline := p.TypeOf(e.X).Underlying().(*types.Array); inline {
			return p.placeOf(e.X).then("array element")
		}
		return p.part(e.X, element)
	case *ast.SliceExpr:
		if _, inline := p.TypeOf(e.X).Underlying().(*types.Array); !inline {
			return p.placeOf(e.X)
		}
	case *ast.TypeAssertExpr:
		return p.placeOf(e.X)
	}
	return place{}
}

// fields follows the field indexes in path from the location l, which has type t. It returns the
// location and the type of the last field. The type is nil if the path can't be followed, as for a
// type parameter.
func fields(l place, t types.Type, path []int) (place, types.Type) {
	for _, i := range path {
		if pointer, ok := t.Underlying().(*types.Pointer); ok {
			l, t = l.then(pointee), pointer.Elem()
		}
		s, ok := t.Underlying().(*types.Struct)
		if !ok {
			return place{}, nil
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

// through returns the memory location that is reached by starting at a copy of the value e and
// following steps, a sequence of accesses such as selecting a field or dereferencing a pointer. It
// returns the zero place if that location is part of the copy itself, as an int field of a copied
// struct is. A write there can't affect the original.
func (p *program) through(e ast.Expr, steps []string) place {
	if operand := addressed(e); operand != nil && len(steps) > 0 && steps[0] == pointee {
		return p.placeOf(operand).then(steps[1:]...)
	}
	if !indirect(steps) {
		return place{}
	}
	if call, ok := ast.Unparen(e).(*ast.CallExpr); ok {
		return p.throughGetter(call, steps)
	}
	return p.placeOf(e).then(steps...)
}

// throughGetter returns the location that the access path steps reaches from the result of call, if
// the called function is a getter. A getter returns a part of its receiver or of an argument, calls
// no other function of the analysed package, and reassigns nothing. For any other function, the
// result is the zero place.
func (p *program) throughGetter(call *ast.CallExpr, steps []string) place {
	f := p.declaration(call)
	if f == nil || p.anyCall(f.Body, 0, func(inner *ast.CallExpr) bool { return p.declaration(inner) != nil }) ||
		slices.ContainsFunc(p.writesTo(f.Body, 0), func(w write) bool { return w.replaces }) {
		return place{}
	}
	for _, result := range p.results(call) {
		for _, l := range p.aliases(p.through(result, steps)) {
			if outer := p.atCaller(call, l); outer.root != nil {
				return outer
			}
		}
	}
	return place{}
}

// part returns the location that is reached by starting at operand and following each access in
// steps. operand is the x in x.field or x[i].
func (p *program) part(operand ast.Expr, steps ...string) place {
	if _, isCall := ast.Unparen(operand).(*ast.CallExpr); isCall {
		return p.through(operand, steps)
	}
	return p.placeOf(operand).then(steps...)
}

// maxAliases limits the chain of local variables that a check follows.
const maxAliases = 8

// aliases returns l, followed by other paths to the same memory through the variables from which
// l.root was copied. For example, after m := a.items, the location m[k] has the alias a.items[k].
func (p *program) aliases(l place) (all []place) {
	for ; l.root != nil && len(all) < maxAliases; l = p.through(p.onlyValue(l.root), l.steps) {
		all = append(all, l)
	}
	return all
}

// parts returns the values that e consists of: the elements of literals, the operands of append, or
// e itself.
func (p *program) parts(e ast.Expr) (all []ast.Expr) {
	var inner []ast.Expr
	switch e := ast.Unparen(e).(type) {
	case *ast.CompositeLit:
		inner = e.Elts
	case *ast.KeyValueExpr:
		inner = []ast.Expr{e.Value}
	case *ast.UnaryExpr:
		if _, literal := e.X.(*ast.CompositeLit); !literal {
			return []ast.Expr{e}
		}
		inner = []ast.Expr{e.X}
	case *ast.CallExpr:
		if p.callee(e) != "append" || e.Ellipsis.IsValid() {
			return []ast.Expr{e}
		}
		inner = e.Args
	default:
		return []ast.Expr{e}
	}
	for _, e := range inner {
		all = append(all, p.parts(e)...)
	}
	return all
}
