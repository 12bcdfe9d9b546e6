// Package lint enforces the rules of this repository as ordinary tests: go test
// ./internal/tools/lint reads every Go file and reports each place that breaks a rule,
// with what to do instead. CONTRIBUTING.md lists the rules.
//
// Each rule is a function from parsed files to findings. It is tested on small
// sources that break it (rules_test.go), then run on the tree (tree_test.go).
// Exceptions are entries in a table next to the rule, each with its reason; an
// exception that is no longer needed is a finding too.
package lint
