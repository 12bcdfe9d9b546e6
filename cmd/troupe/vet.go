package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/cmd/troupe/internal/vet"
)

func vetPackages(c *call, patterns []string) error {
	if len(patterns) == 0 {
		patterns = []string{"./..."}
	}
	reports, failure := vet.Run(patterns...)
	if failure != nil && len(reports) == 0 {
		return problems{failure}
	}
	var err error
	if c.json {
		err = c.printValue(reports)
	} else {
		err = c.printReports(reports)
	}
	if failure != nil { // the reports explain compile errors, and the other checks haven't run
		return problems{failure}
	}
	if err == nil && len(reports) > 0 {
		return unhealthy("mistakes found: %d; docs/guides/common-mistakes.md explains them, and how //troupe:ignore suppresses a report", len(reports))
	}
	return err
}

func (c *call) printReports(reports []vet.Report) error {
	here, _ := os.Getwd() // after an error, the paths stay absolute
	for _, r := range reports {
		if relative, err := filepath.Rel(here, r.File); err == nil && filepath.IsLocal(relative) {
			r.File = relative
		}
		if _, err := fmt.Fprintf(c.out, "%s:%d:%d: %s (%s)\n", r.File, r.Line, r.Column, r.Message, r.Check); err != nil {
			return err
		}
	}
	return nil
}

// calledByGoVet reports whether the program was started by "go vet -vettool". In that case, args is
// -V=full, or -flags, or some flags followed by the path of a vet.cfg file.
func calledByGoVet(args []string) bool {
	if len(args) == 0 {
		return false
	}
	last := args[len(args)-1]
	onlyFlags := !slices.ContainsFunc(args[:len(args)-1], func(arg string) bool { return !strings.HasPrefix(arg, "-") })
	return len(args) == 1 && (last == "-V=full" || last == "-flags") || onlyFlags && filepath.Base(last) == "vet.cfg"
}
