package lint

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// architecturePage has the table that names the public package, the engine, the main tests and the
// page of each feature.
const architecturePage = "docs/internals/architecture.md"

// featureHeader is the first line of that table.
const featureHeader = "| Feature | Public package | Engine | Main tests | Page |"

// checkFeatureTable checks that each path in the table of features leads to what its column
// promises. The rule for links checks the pages.
func checkFeatureTable(all []*source, page string) []finding {
	lines := prose(page)
	header := slices.Index(lines, featureHeader)
	if header < 0 {
		return []finding{{architecturePage, 0, "the table of features is missing: it begins with " + featureHeader}}
	}
	public := publicPackages(all)
	contains := func(path string, test bool) bool {
		return slices.ContainsFunc(all, func(s *source) bool { return s.isTest() == test && within(s.path, path) })
	}
	columns := []struct {
		want     string
		optional bool
		holds    func(path string) bool
	}{
		{"a public package", false, func(path string) bool { return public[path] }},
		{"a folder with source code", true, func(path string) bool { return contains(path, false) }},
		{"a file or folder with tests", false, func(path string) bool { return contains(path, true) }},
	}

	var out []finding
	for i := header + 2; i < len(lines) && strings.HasPrefix(lines[i], "|"); i++ {
		report := func(format string, args ...any) {
			out = append(out, finding{architecturePage, i + 1, fmt.Sprintf(format, args...)})
		}
		cells := strings.Split(strings.Trim(lines[i], "|"), "|")
		if len(cells) != len(columns)+2 || !link.MatchString(cells[len(cells)-1]) {
			report("the row needs five cells, with a link to the feature's page in the last")
			continue
		}
		for k, column := range columns {
			paths := codeSpan.FindAllStringSubmatch(cells[k+1], -1)
			if len(paths) == 0 && !column.optional {
				report("the row must name %s, in backquotes", column.want)
			}
			for _, path := range paths {
				if !column.holds(path[1]) {
					report("%s is not %s: correct the path", path[1], column.want)
				}
			}
		}
	}
	return out
}

// checkInternalFolders checks that the page names each folder directly below internal, as the engine
// of a feature or as a shared mechanism.
func checkInternalFolders(all []*source, page string) []finding {
	named := map[string]bool{}
	public := publicPackages(all)
	for _, line := range prose(page) {
		for _, span := range codeSpan.FindAllStringSubmatch(line, -1) {
			// The shared mechanisms are listed without "internal/", but so are public packages.
			if !public[span[1]] {
				folder, _, _ := strings.Cut(strings.TrimPrefix(span[1], "internal/"), "/")
				named[folder] = true
			}
		}
	}
	var out []finding
	for _, s := range all {
		path, internal := strings.CutPrefix(s.path, "internal/")
		if folder, _, _ := strings.Cut(path, "/"); internal && !named[folder] {
			named[folder] = true // one finding for each folder is enough
			out = append(out, finding{architecturePage, 0, "internal/" + folder + " is missing: add it to the features, or to the shared mechanisms"})
		}
	}
	return out
}

func TestTheArchitecturePageShowsWhereEachFeatureLives(t *testing.T) {
	all, err := readTree("../../..")
	require.NoError(t, err)
	page, err := os.ReadFile("../../../" + architecturePage)
	require.NoError(t, err)
	for _, f := range slices.Concat(checkFeatureTable(all, string(page)), checkInternalFolders(all, string(page))) {
		t.Error(f)
	}
}

func TestWrongPathsInTheTableOfFeaturesAreReported(t *testing.T) {
	all := []*source{
		sourceOf(t, "stream/doc.go", "package stream"),
		sourceOf(t, "internal/streams/flow/doc.go", "package flow"),
		sourceOf(t, "internal/testing/stream_test.go", "package testing"),
	}
	const row = "| streams | `stream` | `internal/streams` | `internal/testing/stream_test.go` | [streams](streams.md) |"
	table := featureHeader + "\n|---|\n" + row
	for _, c := range []struct {
		title, old, new string
		want            []string
	}{
		{"correct row", "", "", nil},
		{"no separate engine", "`internal/streams`", "", nil},
		{"no table", "Main tests", "Tests", []string{"table of features is missing"}},
		{"internal package as the public one", "`stream`", "`internal/streams/flow`", []string{":3: internal/streams/flow is not a public package"}},
		{"moved engine", "internal/streams", "internal/stream", []string{"internal/stream is not a folder with source code"}},
		{"folder without tests", "internal/testing/stream_test.go", "stream", []string{"stream is not a file or folder with tests"}},
		{"no tests", "`internal/testing/stream_test.go`", "", []string{"must name a file or folder with tests"}},
		{"no page", "[streams](streams.md)", "none", []string{"a link to the feature's page"}},
	} {
		t.Run(c.title, func(t *testing.T) {
			requireFindings(t, checkFeatureTable(all, strings.Replace(table, c.old, c.new, 1)), c.want...)
		})
	}
}

func TestAnInternalFolderThatThePageDoesNotNameIsReported(t *testing.T) {
	all := []*source{
		sourceOf(t, "receptionist/doc.go", "package receptionist"),
		sourceOf(t, "internal/receptionist/directory/doc.go", "package directory"),
		sourceOf(t, "internal/receptionist/directory/key.go", "package directory"),
		sourceOf(t, "internal/base/doc.go", "package base"),
	}
	requireFindings(t, checkInternalFolders(all, "`internal/receptionist` and `base`"))
	requireFindings(t, checkInternalFolders(all, "`receptionist` and `base`"), "internal/receptionist is missing")
	requireFindings(t, checkInternalFolders(all, "`internal/receptionist`"), "internal/base is missing")
}
