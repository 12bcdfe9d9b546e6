package lint

import (
	"go/ast"
	"strings"
	"testing"
)

// releasedImports lists the internal packages of the root module that a released version of another
// published module imports. Such a module may meet a later root module, and go mod tidy
// resolves even the imports of its tests, so these paths can never be removed.
//
// The values are the names that only released tests use from a runtime package. The records in the
// folder api protect the names that released libraries use.
var releasedImports = map[string]string{
	"internal/base/ending":                 "",
	"internal/base/outage":                 "Database SQLState",
	"internal/bound":                       "",
	"internal/clustered/certificate":       "",
	"internal/clustered/courier":           "Outbox Outboxes Running",
	"internal/clustertest":                 "",
	"internal/failure/errclass":            "InDoubt Of Permanent",
	"internal/local/errclass":              "InDoubt Of Permanent",
	"internal/messaging/courier":           "Outbox Outboxes Running",
	"internal/ops/etcdtoken":               "",
	"internal/ops/redact":                  "",
	"internal/ops/routebridge":             "",
	"internal/pgtest":                      "",
	"internal/sqltable":                    "Options Transact WithIdleTimeout Writer",
	"internal/storage/sagalist":            "SagaIndexer SkipDeleted",
	"internal/testing/appends":             "",
	"internal/testing/bound":               "",
	"internal/testing/cassandraserver":     "",
	"internal/testing/clustertest":         "",
	"internal/testing/drivertest":          "",
	"internal/testing/frozen":              "",
	"internal/testing/kafkaserver":         "",
	"internal/testing/measured":            "",
	"internal/testing/pgtest":              "",
	"internal/testing/ports":               "",
	"internal/testing/servertest":          "",
	"internal/testing/testca":              "",
	"internal/wire":                        "TraceMax",
	"persistence/internal/groupcommit":     "",
	"persistence/internal/migration":       "",
	"persistence/internal/notify":          "",
	"persistence/internal/paging":          "",
	"persistence/internal/prefetch":        "",
	"persistence/internal/provisional":     "Claim With",
	"persistence/internal/purge":           "",
	"persistence/internal/purge/purgetest": "",
	"persistence/internal/scan":            "",
}

// checkReleasedImports finds the packages and names in released that the tree lacks.
func checkReleasedImports(all []*source, released map[string]string) []finding {
	exists := map[string]bool{} // keys are folders, and names that are qualified with their folder
	for _, s := range all {
		if s.isTest() {
			continue
		}
		exists[s.dir()] = true
		ast.Inspect(s.ast, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.File, *ast.GenDecl:
				return true
			case *ast.FuncDecl:
				exists[s.dir()+"."+functionName(n)] = true
			case *ast.TypeSpec:
				exists[s.dir()+"."+n.Name.Name] = true
			case *ast.ValueSpec:
				for _, name := range n.Names {
					exists[s.dir()+"."+name.Name] = true
				}
			}
			return false
		})
	}
	var out []finding
	for dir, names := range released {
		if !exists[dir] {
			out = append(out, finding{dir, 0, "a released module imports this path: keep a package here"})
			continue
		}
		for name := range strings.FieldsSeq(names) {
			if !exists[dir+"."+name] {
				out = append(out, finding{dir, 0, "a released module uses " + name + ": keep that name"})
			}
		}
	}
	return out
}

func TestPackagesAndNamesThatReleasedModulesImportMustExist(t *testing.T) {
	all := []*source{
		sourceOf(t, "internal/a/a.go", "package a\nconst C = 1\ntype T int\nfunc F() {}\nfunc (T) M() {}"),
		sourceOf(t, "internal/b/b_test.go", "package b"),
	}
	requireFindings(t, checkReleasedImports(all, map[string]string{"internal/a": "C T F"}))
	requireFindings(t, checkReleasedImports(all, map[string]string{"internal/a": "M"}), "uses M")
	requireFindings(t, checkReleasedImports(all, map[string]string{"internal/b": ""}), "imports this path")
}
