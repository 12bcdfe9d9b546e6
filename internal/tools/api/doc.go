// Package api compares the exported names of every public package with the files in the
// folder api, which have one line for each declaration. The API of a release only grows:
//
//	go test ./internal/tools/api    # what changed?
//	make api                        # record the changes; those that break the newest release are refused
//
// An internal package that another published module imports counts as public. Parameter names
// are left out, because callers don't depend on them. The test also reports every declaration that
// names a type of an internal package, which users can't refer to.
//
// The package exports nothing.
package api

// Reading order: load_test.go type-checks the packages,
// describe_test.go turns a package into lines, api_test.go passes the lines to package frozen.
