package vet

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/types/typeutil"
)

// maxCallDepth is the maximum depth to which a check follows nested function calls.
const maxCallDepth = 4

// callee returns the name of the function that call invokes, such as "actor.Reply",
// "actor.Context.Reply" or "delete". It returns "" for a call of a function value.
func (p *program) callee(call *ast.CallExpr) string {
	switch f := typeutil.Callee(p.Info, call).(type) {
	case *types.Builtin:
		return f.Name()
	case *types.Func:
		if receiver := f.Signature().Recv(); receiver == nil {
			return nameOf(f)
		} else if owner := named(receiver.Type()); owner != nil {
			return nameOf(owner.Obj()) + "." + f.Name()
		}
	}
	return ""
}

// callsInto reports whether call invokes a function of an imported package whose path is in paths,
// or is below one of them.
func (p *program) callsInto(call *ast.CallExpr, paths ...string) bool {
	f, ok := typeutil.Callee(p.Info, call).(*types.Func)
	return ok && f.Pkg() != nil && f.Pkg() != p.pkg && slices.ContainsFunc(paths, func(path string) bool {
		return f.Pkg().Path() == path || strings.HasPrefix(f.Pkg().Path(), path+"/")
	})
}

// declaration returns the declaration of the function that call invokes statically, or nil if it
// isn't declared in the analysed package.
func (p *program) declaration(call *ast.CallExpr) *ast.FuncDecl {
	if f := typeutil.StaticCallee(p.Info, call); f != nil {
		return p.decls[f.Origin()]
	}
	return nil
}

// targets returns the functions of the analysed package that call may invoke. For a method of an
// interface that the package declares, it returns the implementations of that method.
func (p *program) targets(call *ast.CallExpr) (all []*ast.FuncDecl) {
	if f := p.declaration(call); f != nil {
		return []*ast.FuncDecl{f}
	}
	selector, _ := ast.Unparen(call.Fun).(*ast.SelectorExpr)
	method := p.Selections[selector]
	if method == nil || method.Obj().Pkg() != p.pkg {
		return nil
	}
	contract, ok := method.Recv().Underlying().(*types.Interface)
	if !ok {
		return nil
	}
	for _, f := range p.funcs {
		if f.Recv == nil || f.Name.Name != selector.Sel.Name || p.inTest(f) {
			continue
		}
		if owner := named(p.signature(f).Recv().Type()); owner.TypeParams().Len() == 0 && types.Implements(types.NewPointer(owner), contract) {
			all = append(all, f)
		}
	}
	return all
}

func (p *program) signature(f *ast.FuncDecl) *types.Signature {
	return p.Defs[f.Name].(*types.Func).Signature()
}

// function returns the nearest function literal or declaration around n, or nil.
func (p *program) function(n ast.Node) ast.Node {
	for n = p.parents[n]; n != nil; n = p.parents[n] {
		if bodyOf(n) != nil {
			return n
		}
	}
	return nil
}

// bodyOf returns the body if n is a function literal or declaration, or nil.
func bodyOf(n ast.Node) *ast.BlockStmt {
	switch n := n.(type) {
	case *ast.FuncDecl:
		return n.Body
	case *ast.FuncLit:
		return n.Body
	}
	return nil
}

// parameters returns the parameters of f, which is a function literal or declaration.
func (p *program) parameters(f ast.Node) []*types.Var {
	switch f := f.(type) {
	case *ast.FuncDecl:
		return slices.Collect(p.signature(f).Params().Variables())
	case *ast.FuncLit:
		return slices.Collect(p.TypeOf(f).(*types.Signature).Params().Variables())
	}
	return nil
}

// parameter returns the type of the parameter that takes argument i of a call, or nil.
func (p *program) parameter(call *ast.CallExpr, i int) types.Type {
	sig, ok := p.TypeOf(call.Fun).Underlying().(*types.Signature)
	if !ok || sig.Params().Len() == 0 || i < 0 {
		return nil
	}
	return sig.Params().At(min(i, sig.Params().Len()-1)).Type()
}

// called returns the function literal or declaration that call invokes, or nil if it is unknown. It
// also returns nil for a method expression, whose arguments don't line up with the method's
// parameters.
func (p *program) called(call *ast.CallExpr) ast.Node {
	selector, _ := ast.Unparen(call.Fun).(*ast.SelectorExpr)
	if method := p.Selections[selector]; method != nil && method.Kind() == types.MethodExpr {
		return nil
	}
	if f := p.declaration(call); f != nil {
		return f
	}
	if literal, ok := p.resolve(call.Fun).(*ast.FuncLit); ok {
		return literal
	}
	return nil
}

// receiving returns the parameter to which call passes argument. It returns nil if the function
// isn't in the analysed package, or if argument is one element of a variadic parameter.
func (p *program) receiving(call *ast.CallExpr, argument ast.Expr) *types.Var {
	params, i := p.parameters(p.called(call)), slices.Index(call.Args, argument)
	if i < 0 || i >= len(params) || !types.Identical(params[i].Type().Underlying(), p.TypeOf(argument).Underlying()) &&
		p.TypeOf(call.Fun).Underlying().(*types.Signature).Variadic() && i == len(params)-1 {
		return nil
	}
	return params[i]
}

// arguments returns the expressions that a call passes for v, which is a parameter or the receiver
// of the called function.
func (p *program) arguments(call *ast.CallExpr, v *types.Var) []ast.Expr {
	f := p.called(call)
	if f == nil {
		return nil
	}
	if selector, ok := ast.Unparen(call.Fun).(*ast.SelectorExpr); ok && v.Kind() == types.RecvVar {
		return []ast.Expr{selector.X}
	}
	params := p.parameters(f)
	switch i := slices.Index(params, v); {
	case i < 0 || i >= len(call.Args):
		return nil
	case i == len(params)-1:
		return call.Args[i:]
	default:
		return call.Args[i : i+1]
	}
}

// atCaller rewrites the memory location l, which starts at a parameter or the receiver of the
// function that call invokes, in terms of the caller's variables. It returns the zero place if that
// isn't possible.
func (p *program) atCaller(call *ast.CallExpr, l place) place {
	f, ok := p.called(call).(*ast.FuncDecl)
	if !ok || l.root == nil {
		return place{}
	}
	sig := p.signature(f)
	if l.root == sig.Recv() {
		return p.throughReceiver(ast.Unparen(call.Fun), l)
	}
	given := p.arguments(call, l.root)
	switch {
	case len(given) != 1 || sig.Variadic() && l.root == sig.Params().At(sig.Params().Len()-1) && !call.Ellipsis.IsValid():
		return place{}
	case indirect(l.steps):
		return p.through(given[0], l.steps)
	}
	return p.placeOf(given[0]).then(l.steps...)
}

// throughReceiver translates a memory location from a method's point of view to its caller's. inner
// is the location, starting at the method's receiver, and selected is the caller's expression
// x.Method. For example, r.items in the method becomes x.items. It accounts for embedded fields and
// for an implicit & or *, and returns the zero place if it can't translate inner.
func (p *program) throughReceiver(selected ast.Expr, inner place) place {
	selector, _ := selected.(*ast.SelectorExpr)
	method := p.Selections[selector]
	if method == nil || method.Kind() != types.MethodVal {
		return place{}
	}
	l, t := fields(p.placeOf(selector.X), method.Recv(), method.Index()[:len(method.Index())-1])
	if t == nil {
		return place{}
	}
	switch given, wanted := isPointer(t), isPointer(inner.root.Type()); {
	case wanted && !given && len(inner.steps) > 0:
		return l.then(inner.steps[1:]...)
	case given && !wanted:
		return l.then(pointee).then(inner.steps...)
	}
	return l.then(inner.steps...)
}

func isPointer(t types.Type) bool {
	_, ok := t.Underlying().(*types.Pointer)
	return ok
}

// results returns the first operand of each return statement in the function that call invokes. It
// returns nil if that function isn't in the analysed package.
func (p *program) results(call *ast.CallExpr) (all []ast.Expr) {
	f := p.declaration(call)
	if f == nil {
		return nil
	}
	for stmt := range nodes[*ast.ReturnStmt](f.Body) {
		if len(stmt.Results) > 0 && p.function(stmt) == f {
			all = append(all, stmt.Results[0])
		}
	}
	return all
}

// isEntry reports whether f is an entry point, which can run without a direct call from the
// analysed package. That is assumed if f has no such calls, is used as a value, or is named
// Receive, Decide or Evolve.
func (p *program) isEntry(f *ast.FuncDecl) bool {
	return len(p.calls[f]) == 0 || len(p.references[f]) > 0 || slices.Contains([]string{"Receive", "Decide", "Evolve"}, f.Name.Name)
}

// runsAtOnce reports whether a function literal runs, if at all, before the function around it returns.
func (p *program) runsAtOnce(literal *ast.FuncLit) bool {
	if p.isConcurrent(literal) {
		return false
	}
	uses := []ast.Expr{literal}
	if v := p.assignedTo(literal); v != nil && v.Kind() == types.LocalVar {
		uses = p.reads(v)
	}
	return !slices.ContainsFunc(uses, func(use ast.Expr) bool {
		call, ok := p.parents[use].(*ast.CallExpr)
		return !ok || call.Fun != use && !p.callsInto(call, "slices", "maps", "sort", "strings", "sync")
	})
}

// runsLater reports whether n is in a function literal within outer that may run after outer has
// returned.
func (p *program) runsLater(n, outer ast.Node) bool {
	for f := enclosing[*ast.FuncLit](p, n); f != nil && f != outer && contains(outer, f.Pos()); f = enclosing[*ast.FuncLit](p, f) {
		if !p.runsAtOnce(f) {
			return true
		}
	}
	return false
}

// anyCall reports whether matches is true for any call in root. It also searches the called
// functions of the analysed package, up to depth levels deep.
func (p *program) anyCall(root ast.Node, depth int, matches func(*ast.CallExpr) bool) bool {
	for call := range nodes[*ast.CallExpr](root) {
		if f := p.declaration(call); matches(call) || f != nil && depth > 0 && p.anyCall(f.Body, depth-1, matches) {
			return true
		}
	}
	return false
}

// callsAny reports whether root contains a direct call of one of the named functions.
func (p *program) callsAny(root ast.Node, names ...string) bool {
	return p.anyCall(root, 0, func(call *ast.CallExpr) bool { return slices.Contains(names, p.callee(call)) })
}
