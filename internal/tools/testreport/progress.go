package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	progressEvery = 10 * time.Second
	modulePath    = "github.com/troupe-go/troupe"
)

// progress configures the status line that the report prints at each tick. The zero value has no
// ticks, so it prints no status lines.
type progress struct {
	packages int // the number of packages in the whole run, or 0 if it is unknown
	began    time.Time
	ticks    <-chan time.Time
}

// line formats a progress message: the elapsed time, the number of finished packages, and the
// packages that are running.
func (p progress) line(now time.Time, r *report) string {
	finished := fmt.Sprint(r.finished)
	if p.packages > 0 {
		finished += fmt.Sprint(" of ", p.packages)
	}
	failed := ""
	if r.failed > 0 || r.broken {
		failed = " THERE ARE FAILURES ABOVE."
	}
	// go test prints nothing about its builds, but it is building whenever no test runs.
	activity := "Compiling."
	if len(r.running) > 0 {
		names := strings.Join(slices.Sorted(maps.Keys(r.running)), ", ")
		activity = "Running " + strings.NewReplacer(modulePath+"/", "", modulePath, "troupe").Replace(names) + "."
	}
	return fmt.Sprintf("... %v: %s packages are done.%s %s\n", now.Sub(p.began).Round(time.Second), finished, failed, activity)
}
