package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"iter"
	"slices"
	"strings"
	"sync"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/cfg"
)

const module = "github.com/troupe-go/troupe"

// program is the package under analysis, with the indexes that all checks share. After newProgram
// returns, only the cache in the field summaries is modified.
type program struct {
	*types.Info
	pkg     *types.Package
	home    string // import path under which the user can edit types; empty if unknown
	fset    *token.FileSet
	files   []*ast.File
	parents map[ast.Node]ast.Node
	funcs   []*ast.FuncDecl // all function and method declarations that have a body
	decls   map[*types.Func]*ast.FuncDecl
	graphs  map[ast.Node]*cfg.CFG // control flow graph of each function literal and declaration
	// calls maps each function to its call sites. references maps each function to the expressions
	// that use it as a value.
	calls      map[*ast.FuncDecl][]*ast.CallExpr
	references map[*ast.FuncDecl][]ast.Expr
	// values maps each variable and field to the expressions that are assigned to it. The variable
	// v in "for k, v := range x" is recorded with a synthetic expression x[k].
	values      map[*types.Var][]ast.Expr
	targetOf    map[ast.Expr]*types.Var // variable or field to which each expression is assigned
	definitions map[*types.Var]*ast.Ident
	mentions    map[*types.Var][]*ast.Ident
	launches    []launch
	offTurn     map[ast.Node]bool // functions reachable from goroutines that the package starts
	// Cache of the memory writes that each function makes, as computed by sharedWrites; keys have
	// the type summary, and values the type []write.
	summaries sync.Map
}

func newProgram(pass *analysis.Pass) *program {
	p := &program{
		Info: pass.TypesInfo, pkg: pass.Pkg, fset: pass.Fset, files: pass.Files,
		parents: map[ast.Node]ast.Node{}, decls: map[*types.Func]*ast.FuncDecl{}, graphs: map[ast.Node]*cfg.CFG{},
		calls: map[*ast.FuncDecl][]*ast.CallExpr{}, references: map[*ast.FuncDecl][]ast.Expr{},
		values: map[*types.Var][]ast.Expr{}, targetOf: map[ast.Expr]*types.Var{},
		definitions: map[*types.Var]*ast.Ident{}, mentions: map[*types.Var][]*ast.Ident{}, offTurn: map[ast.Node]bool{},
	}
	if pass.Module != nil {
		p.home = pass.Module.Path
	}
	for _, file := range p.files {
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			if len(stack) > 0 {
				p.parents[n] = stack[len(stack)-1]
			}
			if body := bodyOf(n); body != nil {
				p.graphs[n] = cfg.New(body, p.mayReturn)
			}
			p.index(n)
			return true
		})
	}
	for _, id := range everywhere[*ast.Ident](p) {
		p.indexName(id)
	}
	p.indexLaunches()
	return p
}

func (p *program) indexName(id *ast.Ident) {
	if v, ok := p.Defs[id].(*types.Var); ok {
		p.definitions[v] = id
	}
	if v, ok := p.Uses[id].(*types.Var); ok {
		p.mentions[v.Origin()] = append(p.mentions[v.Origin()], id)
	}
	f, ok := p.declarationNamed(id).(*ast.FuncDecl)
	if !ok {
		return
	}
	use := p.qualified(id)
	if instance, ok := p.parents[use].(*ast.IndexExpr); ok && instance.X == use {
		use = instance
	}
	if call, ok := p.parents[use].(*ast.CallExpr); ok && call.Fun == use {
		p.calls[f] = append(p.calls[f], call)
	} else {
		p.references[f] = append(p.references[f], use)
	}
}

// qualified returns the selector expression x.id if id is the selected name in one, and otherwise
// id itself.
func (p *program) qualified(id *ast.Ident) ast.Expr {
	if selector, ok := p.parents[id].(*ast.SelectorExpr); ok && selector.Sel == id {
		return selector
	}
	return id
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
	case *ast.CompositeLit:
		p.indexFields(n)
	case *ast.RangeStmt:
		source, variable := n.X, n.Value
		if call, ok := n.X.(*ast.CallExpr); ok && slices.Contains([]string{"maps.Values", "slices.Values"}, p.callee(call)) {
			source, variable = call.Args[0], n.Key
		} else if ok && slices.Contains([]string{"maps.All", "slices.All", "slices.Backward"}, p.callee(call)) {
			source = call.Args[0]
		}
		p.assigned(variable, &ast.IndexExpr{X: source, Index: n.Key})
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

func (p *program) indexFields(literal *ast.CompositeLit) {
	t := p.TypeOf(literal)
	if pointer, ok := t.Underlying().(*types.Pointer); ok { // a nested literal whose &T is elided
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok {
		return
	}
	for i, value := range literal.Elts {
		if pair, ok := value.(*ast.KeyValueExpr); ok {
			p.assigned(pair.Key, pair.Value)
		} else {
			p.recordAssignment(s.Field(i).Origin(), value)
		}
	}
}

func (p *program) assigned(left, value ast.Expr) {
	if v := p.fieldOrVariable(left); v != nil {
		p.recordAssignment(v, value)
	}
}

func (p *program) recordAssignment(v *types.Var, value ast.Expr) {
	p.values[v], p.targetOf[value] = append(p.values[v], value), v
}

// assignedTo returns the variable or field to which e is assigned, or nil.
func (p *program) assignedTo(e ast.Expr) *types.Var { return p.targetOf[e] }

// fieldOrVariable returns the field or variable that e names, or nil.
func (p *program) fieldOrVariable(e ast.Expr) *types.Var {
	id, _ := ast.Unparen(e).(*ast.Ident)
	if selector, ok := ast.Unparen(e).(*ast.SelectorExpr); ok {
		id = selector.Sel
	}
	if v, ok := p.ObjectOf(id).(*types.Var); ok {
		return v.Origin()
	}
	return nil
}

// reads returns the expressions that use a variable or field, other than to assign it.
func (p *program) reads(v *types.Var) (all []ast.Expr) {
	for _, id := range p.mentions[v] {
		e := p.qualified(id)
		if pair, _ := p.parents[e].(*ast.KeyValueExpr); !p.isAssigned(e) && !(v.IsField() && pair != nil && pair.Key == id) {
			all = append(all, e)
		}
	}
	return all
}

// isAssigned reports whether e is the target of a plain assignment.
func (p *program) isAssigned(e ast.Expr) bool {
	stmt, ok := p.parents[e].(*ast.AssignStmt)
	return ok && (stmt.Tok == token.ASSIGN || stmt.Tok == token.DEFINE) && slices.Contains(stmt.Lhs, e)
}

// owner returns the declared function that has the parameter or receiver v, or nil.
func (p *program) owner(v *types.Var) *ast.FuncDecl {
	f, _ := p.function(p.definitions[v]).(*ast.FuncDecl)
	return f
}

// resolve follows local variables that are assigned only once, starting at e, and returns the
// expression that they stand for. If e isn't such a variable, resolve returns e without
// parentheses.
func (p *program) resolve(e ast.Expr) ast.Expr {
	for range maxAliases {
		value := p.onlyValue(p.variable(e))
		if value == nil {
			break
		}
		e = value
	}
	return ast.Unparen(e)
}

func (p *program) inTest(n ast.Node) bool {
	return strings.HasSuffix(p.fset.File(n.Pos()).Name(), "_test.go")
}

// variable returns the variable that e names, or nil.
func (p *program) variable(e ast.Expr) *types.Var {
	id, _ := ast.Unparen(e).(*ast.Ident)
	if v, ok := p.ObjectOf(id).(*types.Var); ok && !v.IsField() {
		return v
	}
	return nil
}

// onlyValue returns the expression that is assigned to v, if v is a local variable with exactly one
// assignment. Otherwise it returns nil.
func (p *program) onlyValue(v *types.Var) ast.Expr {
	if len(p.values[v]) != 1 || v.Kind() != types.LocalVar {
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

// nameOf returns the name of obj qualified by its import path, such as "math/rand.Int". Troupe's
// module path is omitted, as in "actor.Ref".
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

// stateOf returns the first parameter of f, which holds the entity's state, if f is a method of a
// persistent behaviour and its name is in names, such as "Decide" or "Evolve". Otherwise it returns
// nil.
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

// typeText formats t as it would be written in the analysed package.
func (p *program) typeText(t types.Type) string {
	return types.TypeString(t, func(other *types.Package) string {
		if other == p.pkg {
			return ""
		}
		return other.Name()
	})
}
