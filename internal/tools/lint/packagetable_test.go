package lint

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// packagesPage has the table that tells users which public packages are core, which are optional,
// and which are for authors of stores and tools.
const packagesPage = "docs/reference/packages.md"

// codeSpan matches text in backquotes. In a row of the table, that is always the name of a package.
var codeSpan = regexp.MustCompile("`([^`]+)`")

// publicPackages returns the packages that users can import, and the troupe command. Each is named
// by its folder, except that the root package is named "troupe".
func publicPackages(all []*source) map[string]bool {
	public := map[string]bool{}
	for _, s := range all {
		dir := s.dir()
		switch {
		case s.isTest(), s.isMain() && dir != "cmd/troupe":
		case slices.Contains(strings.Split(dir, "/"), "internal"):
		case within(dir, "examples"), within(dir, "e2e"), within(dir, "benchmarks"):
		case dir == ".":
			public["troupe"] = true
		default:
			public[dir] = true
		}
	}
	return public
}

// checkPackageTable checks that the table in page names each public package exactly once, and
// names nothing else.
func checkPackageTable(all []*source, page string) []finding {
	var out []finding
	public, listed := publicPackages(all), map[string]bool{}
	for i, line := range prose(page) {
		if !strings.HasPrefix(line, "|") {
			continue
		}
		for _, m := range codeSpan.FindAllStringSubmatch(line, -1) {
			name := m[1]
			switch {
			case !public[name]:
				out = append(out, finding{packagesPage, i + 1, fmt.Sprintf("%s is not a public package: correct or remove it", name)})
			case listed[name]:
				out = append(out, finding{packagesPage, i + 1, fmt.Sprintf("%s is in the table twice: keep it in one cell", name)})
			}
			listed[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(public)) {
		if !listed[name] {
			out = append(out, finding{packagesPage, 0, fmt.Sprintf("%s is missing from the table: add it to the column of its users", name)})
		}
	}
	return out
}

func TestThePackageTableNamesEachPublicPackageOnce(t *testing.T) {
	all, err := readTree("../../..")
	require.NoError(t, err)
	page, err := os.ReadFile("../../../" + packagesPage)
	require.NoError(t, err)
	for _, f := range checkPackageTable(all, string(page)) {
		t.Error(f)
	}
}

func TestMissingRepeatedAndUnknownPackagesInTheTableAreReported(t *testing.T) {
	all := []*source{
		sourceOf(t, "doc.go", "package troupe"),
		sourceOf(t, "actor/doc.go", "package actor"),
		sourceOf(t, "actor/fsm/doc.go", "package fsm"),
		sourceOf(t, "cmd/troupe/main.go", "package main"),
		// The table must not name any of these.
		sourceOf(t, "actor/internal/queue/doc.go", "package queue"),
		sourceOf(t, "actor/cmd/schema/main.go", "package main"),
		sourceOf(t, "actor/onlytests/a_test.go", "package onlytests"),
		sourceOf(t, "examples/shop/cart/doc.go", "package cart"),
		sourceOf(t, "e2e/drill/doc.go", "package drill"),
		sourceOf(t, "benchmarks/saga/doc.go", "package saga"),
	}
	const rows = "| services | `troupe`, `cmd/troupe` |\n| actors | `actor` |\n"
	for _, c := range []struct {
		title, page string
		want        []string
	}{
		{"complete table", rows + "| more | `actor/fsm` |", nil},
		{"missing package", rows, []string{"actor/fsm is missing"}},
		{"package named only outside the table", rows + "See `actor/fsm`.", []string{"actor/fsm is missing"}},
		{"repeated package", rows + "| more | `actor/fsm` | `actor` |", []string{":3: actor is in the table twice"}},
		{"removed package", rows + "| more | `actor/fsm`, `gone` |", []string{":3: gone is not a public package"}},
		{"internal package", rows + "| more | `actor/fsm`, `actor/internal/queue` |", []string{"queue is not a public package"}},
	} {
		t.Run(c.title, func(t *testing.T) { requireFindings(t, checkPackageTable(all, c.page), c.want...) })
	}
}
