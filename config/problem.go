package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

type problem struct {
	where *value
	text  string
}

// Error returns the message, prefixed with the file and line or with the variable's name.
func (p problem) Error() string { return p.where.at() + ": " + p.text }

// report joins the decoder's errors into one, or returns nil if there are none. The errors in the
// file come first, sorted by line, followed by those in variables. Each message is reduced to one
// line, and secrets are removed.
func (d *decoder) report() error {
	var errs []error
	seen := map[string]bool{} // a YAML alias repeats the errors of its anchor
	for _, err := range d.errs {
		if p, ok := errors.AsType[problem](err); ok {
			p.text = oneLine(d.secrets.redact(p.text))
			err = p
		}
		if !seen[err.Error()] {
			errs, seen[err.Error()] = append(errs, err), true
		}
	}
	position := func(err error) (variable bool, source string, line int) {
		if p, ok := errors.AsType[problem](err); ok {
			return p.where.line == 0, p.where.source, p.where.line
		}
		return false, "", 0
	}
	slices.SortStableFunc(errs, func(a, b error) int {
		isA, sourceA, lineA := position(a)
		isB, sourceB, lineB := position(b)
		if isA != isB {
			if isB {
				return -1
			}
			return 1
		}
		return cmp.Or(strings.Compare(sourceA, sourceB), lineA-lineB)
	})
	if more := len(errs) - maxProblems; more > 0 {
		errs = append(errs[:maxProblems], fmt.Errorf("and %d more problems", more))
	}
	return errors.Join(errs...)
}

// maxProblems is the maximum number of errors in a report. It keeps the report short if the file
// isn't a configuration file at all.
const maxProblems = 100

func oneLine(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ReplaceAll(s, "\n", "; "))
}

// nearest returns the element of names that is most similar to name, or "" if none is similar
// enough.
func nearest(name string, names []string) string {
	best, fewest := "", len(name)/2+1
	for _, n := range names {
		if d := distance(plain(name), plain(n)); d < fewest {
			best, fewest = n, d
		}
	}
	return best
}

// plain returns name in lower case and without dashes, underscores and spaces, for comparing
// different spellings.
func plain(name string) string {
	return strings.ToLower(strings.NewReplacer("-", "", "_", "", " ", "").Replace(name))
}

// distance returns how many letters must be added, removed or replaced to turn a into b.
func distance(a, b string) int {
	last := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		row := []int{i + 1}
		for j := range len(b) {
			replaced := last[j]
			if a[i] != b[j] {
				replaced++
			}
			row = append(row, min(replaced, last[j+1]+1, row[j]+1))
		}
		last = row
	}
	return last[len(b)]
}
