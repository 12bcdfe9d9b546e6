package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/cfg"
)

// nextIteration is a synthetic ast.Node that marks where a range loop advances to its next
// iteration. The control flow graph has no node for that step.
type nextIteration struct{ loop *ast.RangeStmt }

func (nextIteration) Pos() token.Pos { return token.NoPos }
func (nextIteration) End() token.Pos { return token.NoPos }

// neverReturns lists the functions that never return to their caller.
var neverReturns = []string{"panic", "os.Exit", "log.Fatal", "log.Fatalf", "log.Panic", "log.Panicf", "runtime.Goexit", "actor.Context.Abort"}

func (p *program) mayReturn(call *ast.CallExpr) bool {
	return !slices.Contains(neverReturns, p.callee(call))
}

// follows reports whether control can flow from one node to another, without passing a node for
// which blocks is true. blocks may be nil. A node within a function literal counts as being where
// the literal is, unless the literal contains both nodes.
func (p *program) follows(from, to ast.Node, blocks func(ast.Node) bool) bool {
	f := p.function(from)
	for f != nil && !contains(f, to.Pos()) {
		f = p.function(f)
	}
	if f == nil {
		return false
	}
	for _, b := range p.graphs[f].Blocks {
		if i := slices.IndexFunc(b.Nodes, func(n ast.Node) bool { return contains(n, from.Pos()) }); i >= 0 {
			return contains(b.Nodes[i], to.Pos()) && from.End() <= to.Pos() || search(b, i+1, to, blocks, map[*cfg.Block]bool{})
		}
	}
	return false
}

// reachable reports whether control can flow from the start of the enclosing function to n, without
// passing a node for which blocks returns true.
func (p *program) reachable(n ast.Node, blocks func(ast.Node) bool) bool {
	graph := p.graphs[p.function(n)]
	return graph == nil || search(graph.Blocks[0], 0, n, blocks, map[*cfg.Block]bool{})
}

func search(b *cfg.Block, from int, to ast.Node, blocks func(ast.Node) bool, visited map[*cfg.Block]bool) bool {
	if loop, ok := b.Stmt.(*ast.RangeStmt); ok && b.Kind == cfg.KindRangeLoop && blocks != nil && blocks(nextIteration{loop}) {
		return false
	}
	for _, n := range b.Nodes[from:] {
		if contains(n, to.Pos()) {
			return true
		}
		if blocks != nil && blocks(n) {
			return false
		}
	}
	return slices.ContainsFunc(b.Succs, func(next *cfg.Block) bool {
		seen := visited[next]
		visited[next] = true
		return !seen && search(next, 0, to, blocks, visited)
	})
}

// together reports whether a and b can both be executed in one call of their function.
func (p *program) together(a, b ast.Node) bool {
	return contains(a, b.Pos()) || contains(b, a.Pos()) || p.follows(a, b, nil) || p.follows(b, a, nil)
}

// mayExclude reports whether two nodes are in different if statements whose conditions share a
// variable. The control flow graph has a path through both, but the conditions may rule that path
// out.
func (p *program) mayExclude(a, b ast.Node) bool {
	conditions := func(n, other ast.Node) (all []*types.Var) {
		for stmt := enclosing[*ast.IfStmt](p, n); stmt != nil && !contains(stmt, other.Pos()); stmt = enclosing[*ast.IfStmt](p, stmt) {
			for e := range nodes[ast.Expr](stmt.Cond) {
				if selector, _ := p.parents[e].(*ast.SelectorExpr); selector == nil && p.fieldOrVariable(e) != nil {
					all = append(all, p.fieldOrVariable(e))
				}
			}
		}
		return all
	}
	first := conditions(a, b)
	return slices.ContainsFunc(conditions(b, a), func(v *types.Var) bool { return slices.Contains(first, v) })
}
