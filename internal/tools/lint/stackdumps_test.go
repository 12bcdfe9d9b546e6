package lint

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// checkStackDumps finds calls that stop the process while they walk the stacks of all
// goroutines: runtime.Stack for all, and a profile with the debug level 2. With many
// goroutines, that pause is long enough to get a node downed. Test kits may dump stacks when a
// test hangs.
func checkStackDumps(all []*source) []finding {
	var out []finding
	for _, s := range all {
		if s.isTest() || within(s.dir(), "testkit") {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) != 2 {
				return true
			}
			name, last := types.ExprString(call.Fun), types.ExprString(call.Args[1])
			if name == "runtime.Stack" && last != "false" || strings.HasSuffix(name, ".WriteTo") && last == "2" {
				out = append(out, s.found(call, "%s stops the process for every goroutine: write the goroutine profile with the debug level 0 or 1", name))
			}
			return true
		})
	}
	return out
}

func TestStackDumpsThatStopTheWorldAreReported(t *testing.T) {
	requireFindings(t, checkStackDumps([]*source{sourceOf(t, "actor/a.go", `package actor
func f() {
	runtime.Stack(buf, false)
	runtime.Stack(buf, true)
	pprof.Lookup("goroutine").WriteTo(w, 1)
	pprof.Lookup("goroutine").WriteTo(w, 2)
}`)}), "runtime.Stack stops", "WriteTo stops")
}
