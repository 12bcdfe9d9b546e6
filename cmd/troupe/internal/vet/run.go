package vet

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis/checker"
	"golang.org/x/tools/go/packages"
)

// Report describes one mistake that a check has found, and its position in the source.
type Report struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Column  int    `json:"column"`
	Check   string `json:"check"`
	Message string `json:"message"`
}

// Run checks the packages that match the patterns of the go command, with their tests. The reports
// are in source order. If a package doesn't compile, Run returns an error, together with reports
// for those compile errors that it can explain.
func Run(patterns ...string) ([]Report, error) {
	loaded, err := packages.Load(&packages.Config{Mode: packages.LoadSyntax | packages.NeedModule, Tests: true}, patterns...)
	if err != nil {
		return nil, err
	}
	if len(loaded) == 0 {
		return nil, fmt.Errorf("no package matches %s: run the command in your module", strings.Join(patterns, " "))
	}
	for p := range packages.Postorder(loaded) {
		if len(p.Errors) > 0 {
			var reports []Report
			for _, root := range loaded {
				reports = append(reports, missingMarkers(root)...)
			}
			// The compiler indents with tabs, which the command would mask as control characters.
			cause := strings.ReplaceAll(p.Errors[0].Error(), "\t", "    ")
			return inSourceOrder(reports), errors.New(p.ID + " doesn't compile; fix that first:\n" + cause)
		}
	}
	graph, err := checker.Analyze(Analyzers(), loaded, nil)
	if err != nil {
		return nil, err
	}
	reports := []Report{}
	for _, action := range graph.Roots {
		if action.Err != nil {
			return nil, fmt.Errorf("%v: %w", action, action.Err)
		}
		for _, d := range action.Diagnostics {
			at := action.Package.Fset.Position(d.Pos)
			reports = append(reports, Report{at.Filename, at.Line, at.Column, action.Analyzer.Name, d.Message})
		}
	}
	return inSourceOrder(reports), nil
}

func inSourceOrder(reports []Report) []Report {
	slices.SortFunc(reports, func(a, b Report) int {
		return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line, a.Column-b.Column, cmp.Compare(a.Check, b.Check))
	})
	return slices.Compact(reports) // a package with tests is checked twice
}
