package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

// runsConcurrently maps each function that runs an argument on another goroutine to the index of
// that argument.
var runsConcurrently = map[string]int{
	"actor.Go": 1, "actor.GoWith": 2, "actor.Await": 1, "actor.Executor.Go": 0, "actor.Clock.AfterFunc": 1, "actor.System.Promise": 1,
	"actor.Latch.Notify": 0, "stream.Reply": 2, "time.AfterFunc": 1, "context.AfterFunc": 1, "sync.WaitGroup.Go": 0,
	"golang.org/x/sync/errgroup.Group.Go": 0, "golang.org/x/sync/errgroup.Group.TryGo": 0,
}

// launch describes a function that the analysed code starts on another goroutine.
type launch struct {
	value ast.Expr // the started function: a literal, or a function or method name
	// code is the literal or declaration of the started function, or nil if that function is in
	// another package.
	code  ast.Node
	start ast.Node // the go statement or the call that starts the goroutine
}

// indexLaunches records the functions that are started on other goroutines. That includes functions
// that are passed to a helper in the analysed package, which then starts them.
func (p *program) indexLaunches() {
	for _, stmt := range everywhere[*ast.GoStmt](p) {
		p.addLaunch(stmt.Call.Fun, stmt, maxAliases)
	}
	for _, call := range everywhere[*ast.CallExpr](p) {
		if i, ok := runsConcurrently[p.callee(call)]; ok && i < len(call.Args) {
			p.addLaunch(call.Args[i], call, maxAliases)
		}
	}
	for _, l := range p.launches {
		p.markOffTurn(l.code)
	}
}

func (p *program) addLaunch(value ast.Expr, start ast.Node, depth int) {
	value = p.resolve(value)
	if depth == 0 || slices.ContainsFunc(p.launches, func(l launch) bool { return l.value == value && l.start == start }) {
		return
	}
	var sources []ast.Expr
	switch e := value.(type) {
	case *ast.FuncLit:
		p.launches = append(p.launches, launch{e, e, start})
		for call := range nodes[*ast.CallExpr](e.Body) {
			if p.variable(call.Fun) != nil {
				sources = append(sources, call.Fun)
			}
		}
	case *ast.CallExpr:
		sources = p.results(e)
		if p.Types[e.Fun].IsType() {
			sources = e.Args
		}
	default:
		if v := p.placeOf(e).root; v != nil {
			sources = p.passedFor(v, e)
		} else {
			p.launches = append(p.launches, launch{e, p.declarationNamed(e), start})
		}
	}
	for _, source := range sources {
		p.addLaunch(source, start, depth-1)
	}
}

// passedFor returns the arguments that all known callers pass for the parameter v. It returns nil
// unless e is v itself or an element of v.
func (p *program) passedFor(v *types.Var, e ast.Expr) (all []ast.Expr) {
	if v.Kind() != types.ParamVar || slices.ContainsFunc(p.placeOf(e).steps, func(step string) bool { return step != element }) {
		return nil
	}
	for _, call := range p.calls[p.owner(v)] {
		all = append(all, p.arguments(call, v)...)
	}
	if literal, ok := p.function(p.definitions[v]).(*ast.FuncLit); ok {
		if call, ok := p.parents[literal].(*ast.CallExpr); ok {
			all = append(all, p.arguments(call, v)...)
		}
	}
	return all
}

// declarationNamed returns the function of this package that e names, or nil.
func (p *program) declarationNamed(e ast.Expr) ast.Node {
	id, _ := e.(*ast.Ident)
	if selector, ok := e.(*ast.SelectorExpr); ok {
		id = selector.Sel
	}
	if f, ok := p.Uses[id].(*types.Func); ok && p.decls[f.Origin()] != nil {
		return p.decls[f.Origin()]
	}
	return nil
}

func (p *program) markOffTurn(code ast.Node) {
	if code == nil || p.offTurn[code] {
		return
	}
	p.offTurn[code] = true
	for call := range nodes[*ast.CallExpr](bodyOf(code)) {
		if f := p.declaration(call); f != nil {
			p.markOffTurn(f)
		}
	}
}

func (p *program) isConcurrent(code ast.Node) bool {
	return slices.ContainsFunc(p.launches, func(l launch) bool { return l.code == code })
}

// mayRunOffTurn reports whether the code at n may run outside an actor's turn, because its function
// is started or called by a goroutine that the analysed package starts.
func (p *program) mayRunOffTurn(n ast.Node) bool {
	for f := p.function(n); f != nil; f = p.function(f) {
		if p.offTurn[f] {
			return true
		}
	}
	return false
}

// isJoined reports whether the actor that starts the goroutine l may wait for it before handling
// another message, through actor.Await, a channel receive or a call of a method named Wait.
func (p *program) isJoined(l launch) bool {
	if call, ok := l.start.(*ast.CallExpr); ok && p.callsInto(call, module) {
		return p.callee(call) == "actor.Await"
	}
	for _, from := range []ast.Node{l.start, l.value} {
		f := enclosing[*ast.FuncDecl](p, from)
		if f == nil {
			continue
		}
		for n := range ast.Preorder(f.Body) {
			if p.waits(n) && !contains(from, n.Pos()) && !p.runsLater(n, p.function(from)) && p.together(from, n) {
				return true
			}
		}
	}
	return false
}

// waits reports whether n receives from a channel, or calls a method Wait.
func (p *program) waits(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		return n.Sel.Name == "Wait"
	case ast.Expr:
		switch use := p.parents[n].(type) {
		case *ast.UnaryExpr:
			return isChannel(p.TypeOf(n))
		case *ast.RangeStmt:
			return use.X == n && isChannel(p.TypeOf(n))
		}
	}
	return false
}

func isChannel(t types.Type) bool {
	if t == nil {
		return false
	}
	_, ok := t.Underlying().(*types.Chan)
	return ok
}
