package lint

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// maxRebuiltLines limits the lines of other packages that Go compiles a second time for the tests
// of one package. It is just above the largest case in the tree, which is package management.
const maxRebuiltLines = 9000

// importNode holds the imports and the size of the package in one folder. Imports are folders too.
type importNode struct {
	lines       int      // lines of the files that are not tests, without comments
	imports     []string // imported by the files that are not tests
	testImports []string // imported by the tests, both in-package and external
	inPackage   *source  // the first in-package test file, or nil if all tests are external
}

// importGraph maps the folder of each package to its node.
type importGraph map[string]*importNode

// importGraphOf ignores build constraints, so it counts the files of all platforms.
func importGraphOf(all []*source) importGraph {
	graph := importGraph{}
	for _, s := range all {
		if graph[s.dir()] == nil {
			graph[s.dir()] = &importNode{}
		}
		node := graph[s.dir()]
		var imports []string
		for _, spec := range s.ast.Imports {
			if p, _ := strconv.Unquote(spec.Path.Value); within(p, module) {
				imports = append(imports, path.Join(".", strings.TrimPrefix(p, module)))
			}
		}
		if !s.isTest() {
			node.lines += s.linesWithoutComments(1, bytes.Count(s.text, []byte("\n")))
			node.imports = append(node.imports, imports...)
			continue
		}
		node.testImports = append(node.testImports, imports...)
		if node.inPackage == nil && !strings.HasSuffix(s.ast.Name.Name, "_test") {
			node.inPackage = s
		}
	}
	return graph
}

// rebuiltFor returns the packages that the tests of dir import, directly or indirectly, and that
// depend on dir.
func (g importGraph) rebuiltFor(dir string) (rebuilt []string) {
	depends := map[string]bool{dir: true}
	var visit func(string) bool
	visit = func(at string) bool {
		if _, seen := depends[at]; seen || g[at] == nil {
			return depends[at]
		}
		depends[at] = false // marks the package as seen, so an import cycle can't recurse forever
		for _, imported := range g[at].imports {
			if visit(imported) {
				depends[at] = true
			}
		}
		if depends[at] {
			rebuilt = append(rebuilt, at)
		}
		return depends[at]
	}
	for _, imported := range g[dir].testImports {
		visit(imported)
	}
	slices.Sort(rebuilt)
	return rebuilt
}

// checkRebuilds finds packages whose tests make Go recompile more than limit lines of other
// packages. In-package test files become part of the package under test, so every package in the
// test program that depends on it must be compiled again against that variant. No other test
// program can reuse the result.
func checkRebuilds(all []*source, limit int) []finding {
	graph := importGraphOf(all)
	var out []finding
	for _, dir := range slices.Sorted(maps.Keys(graph)) {
		test := graph[dir].inPackage
		if test == nil {
			continue
		}
		rebuilt, lines := graph.rebuiltFor(dir), 0
		for _, other := range rebuilt {
			lines += graph[other].lines
		}
		if lines > limit {
			out = append(out, test.found(test.ast.Name, "the tests of %s make Go recompile %d lines of other packages (%s), and the limit is %d. "+
				"The cause is that the package has in-package test files, such as this one, and its tests import packages that depend on it. "+
				"Either make all its tests external (package %s_test), or move the tests with those imports to another test program, "+
				"such as internal/testing/components", dir, lines, strings.Join(rebuilt, ", "), limit, test.ast.Name.Name))
		}
	}
	return out
}

func TestRecompilingTooManyLinesOfOtherPackagesForTestsIsReported(t *testing.T) {
	// file returns a source with one line for the package clause and one for each import.
	file := func(name, pkg string, imports ...string) *source {
		text := "package " + pkg + "\n"
		for _, dir := range imports {
			text += fmt.Sprintf("import _ %q\n", path.Join(module, dir))
		}
		return sourceOf(t, name, text)
	}
	code := []*source{
		file("codec/a.go", "codec"),
		file("other/a.go", "other"),
		file("actor/a.go", "actor", "codec", "other"),
		file("actor/a_test.go", "actor_test", "codec"),
		file("a.go", "troupe", "actor"),
	}
	check := func(limit int, tests ...*source) []finding { return checkRebuilds(slices.Concat(code, tests), limit) }
	inPackage := file("codec/export_test.go", "codec", "other")
	external := file("codec/a_test.go", "codec_test", "codec", ".", "actor")

	requireFindings(t, check(4, inPackage, external), "export_test.go:1: the tests of codec make Go recompile 5 lines of other packages (., actor)")
	requireFindings(t, check(5, inPackage, external))
	requireFindings(t, check(0, external))
	requireFindings(t, check(0, inPackage))
}
