package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"iter"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/types/typeutil"
)

const module = "github.com/troupe-go/troupe"

// program is a package with the indexes that the checks share. It doesn't change after newProgram.
type program struct {
	*types.Info
	pkg     *types.Package
	fset    *token.FileSet
	files   []*ast.File
	parents map[ast.Node]ast.Node
	funcs   []*ast.FuncDecl // those with a body
	decls   map[*types.Func]*ast.FuncDecl
	// values are the expressions that are assigned to each local variable. A range variable gets an index expression.
	values map[*types.Var][]ast.Expr
}

func newProgram(pass *analysis.Pass) *program {
	p := &program{
		Info: pass.TypesInfo, pkg: pass.Pkg, fset: pass.Fset, files: pass.Files,
		parents: map[ast.Node]ast.Node{}, decls: map[*types.Func]*ast.FuncDecl{}, values: map[*types.Var][]ast.Expr{},
	}
	for _, file := range p.files {
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			if len(stack) > 0 {
				p.parents[n] = stack[len(stack)-1]
			}
			p.index(n)
			return true
		})
	}
	return p
}

func (p *program) index(n ast.Node) {
	switch n := n.(type) {
	case *ast.FuncDecl:
		if f, ok := p.Defs[n.Name].(*types.Func); ok && n.Body != nil {
			p.funcs, p.decls[f] = append(p.funcs, n), n
		}
	case *ast.AssignStmt:
		for i, left := range n.Lhs {
			p.assigned(left, n.Rhs[min(i, len(n.Rhs)-1)])
		}
	case *ast.ValueSpec:
		for i, name := range n.Names {
			if len(n.Values) > 0 {
				p.assigned(name, n.Values[min(i, len(n.Values)-1)])
			}
		}
	case *ast.RangeStmt:
		p.assigned(n.Value, &ast.IndexExpr{X: n.X, Index: n.Key})
		if call, ok := n.X.(*ast.CallExpr); ok && (p.callee(call) == "maps.Values" || p.callee(call) == "slices.Values") {
			p.assigned(n.Key, &ast.IndexExpr{X: call.Args[0], Index: n.Key})
		}
	case *ast.TypeSwitchStmt:
		if assign, ok := n.Assign.(*ast.AssignStmt); ok {
			for _, clause := range n.Body.List {
				if v, ok := p.Implicits[clause].(*types.Var); ok {
					p.values[v] = assign.Rhs
				}
			}
		}
	}
}

func (p *program) assigned(left, value ast.Expr) {
	if v := p.variable(left); v != nil && v.Kind() == types.LocalVar {
		p.values[v] = append(p.values[v], value)
	}
}

// variable returns the variable that e names, or nil.
func (p *program) variable(e ast.Expr) *types.Var {
	id, _ := ast.Unparen(e).(*ast.Ident)
	if v, ok := p.ObjectOf(id).(*types.Var); ok && !v.IsField() {
		return v
	}
	return nil
}

// onlyValue returns the value of a local variable that is assigned once, or nil.
func (p *program) onlyValue(v *types.Var) ast.Expr {
	if len(p.values[v]) != 1 {
		return nil
	}
	return p.values[v][0]
}

// nodes returns the nodes of type N in root, in source order.
func nodes[N ast.Node](root ast.Node) iter.Seq[N] {
	return func(yield func(N) bool) {
		for n := range ast.Preorder(root) {
			if n, ok := n.(N); ok && !yield(n) {
				return
			}
		}
	}
}

// everywhere returns the nodes of type N in the package.
func everywhere[N ast.Node](p *program) (all []N) {
	for _, file := range p.files {
		all = slices.AppendSeq(all, nodes[N](file))
	}
	return all
}

// enclosing returns the nearest node of type N around n, or nil.
func enclosing[N ast.Node](p *program, n ast.Node) (found N) {
	for n = p.parents[n]; n != nil; n = p.parents[n] {
		if found, ok := n.(N); ok {
			return found
		}
	}
	return found
}

func contains(n ast.Node, pos token.Pos) bool { return n.Pos() <= pos && pos < n.End() }

// nameOf returns the package's path and the object's name, without Troupe's module: "actor.Ref", "math/rand.Int".
func nameOf(obj types.Object) string {
	if obj.Pkg() == nil {
		return obj.Name()
	}
	if obj.Pkg().Path() == module {
		return "troupe." + obj.Name()
	}
	return strings.TrimPrefix(obj.Pkg().Path(), module+"/") + "." + obj.Name()
}

// named returns the named type that t is or points to, or nil.
func named(t types.Type) *types.Named {
	if pointer, ok := types.Unalias(t).(*types.Pointer); ok {
		t = pointer.Elem()
	}
	n, _ := types.Unalias(t).(*types.Named)
	return n
}

func isNamed(t types.Type, names ...string) bool {
	n := named(t)
	return n != nil && slices.Contains(names, nameOf(n.Obj()))
}

// callee names what a call calls, such as "actor.Reply", "actor.Context.Reply" or "delete". It returns "" for a function value.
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

// declaration returns the function of this package that a call calls, or nil.
func (p *program) declaration(call *ast.CallExpr) *ast.FuncDecl {
	if f := typeutil.StaticCallee(p.Info, call); f != nil {
		return p.decls[f.Origin()]
	}
	return nil
}

func (p *program) signature(f *ast.FuncDecl) *types.Signature {
	return p.Defs[f.Name].(*types.Func).Signature()
}

// parameter returns the type of the parameter that takes argument i of a call, or nil.
func (p *program) parameter(call *ast.CallExpr, i int) types.Type {
	sig, ok := p.TypeOf(call.Fun).Underlying().(*types.Signature)
	if !ok || sig.Params().Len() == 0 {
		return nil
	}
	return sig.Params().At(min(i, sig.Params().Len()-1)).Type()
}

// method returns the signature of a method of t or *t, or nil.
func (p *program) method(t types.Type, name string) *types.Signature {
	obj, _, _ := types.LookupFieldOrMethod(t, true, p.pkg, name)
	if f, ok := obj.(*types.Func); ok {
		return f.Signature()
	}
	return nil
}

// actorOf returns the receiver of f if f is a method of an actor, or nil.
func (p *program) actorOf(f *ast.FuncDecl) *types.Var {
	if f == nil || f.Recv == nil {
		return nil
	}
	receiver := p.signature(f).Recv()
	receive := p.method(receiver.Type(), "Receive")
	if receive == nil || receive.Params().Len() == 0 || !isNamed(receive.Params().At(0).Type(), "actor.Context") {
		return nil
	}
	return receiver
}

// stateOf returns the state parameter of f if f is a persistent behaviour's method with one of the names, or nil.
func (p *program) stateOf(f *ast.FuncDecl, names ...string) *types.Var {
	if f == nil || f.Recv == nil || !slices.Contains(names, f.Name.Name) || p.signature(f).Params().Len() < 2 {
		return nil
	}
	decide := p.method(p.signature(f).Recv().Type(), "Decide")
	if decide == nil || decide.Results().Len() != 1 || !isNamed(decide.Results().At(0).Type(), "persistence.Effect") {
		return nil
	}
	return p.signature(f).Params().At(0)
}

// typeText writes a type as the package's source does.
func (p *program) typeText(t types.Type) string {
	return types.TypeString(t, func(other *types.Package) string {
		if other == p.pkg {
			return ""
		}
		return other.Name()
	})
}
