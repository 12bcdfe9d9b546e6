package vet

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"golang.org/x/tools/go/analysis"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const guide = "../../../../docs/guides/common-mistakes.md"

// requireWanted compares reports with the "want" comments in folder, and returns their positions
// and checks.
func requireWanted(t *testing.T, folder string, reports []Report) []string {
	t.Helper()
	var want, got []string
	expectation, texts := regexp.MustCompile(`// want (\w+) "(.*)"`), map[string]string{}
	files, err := filepath.Glob(folder + "/*.go")
	require.NoError(t, err)
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for i, line := range strings.Split(string(source), "\n") {
			if m := expectation.FindStringSubmatch(line); m != nil {
				at := fmt.Sprintf("%s:%d %s", filepath.Base(file), i+1, m[1])
				want, texts[at] = append(want, at), m[2]
			}
		}
	}
	for _, r := range reports {
		got = append(got, fmt.Sprintf("%s:%d %s", filepath.Base(r.File), r.Line, r.Check))
	}
	require.Equal(t, want, got)
	for i, r := range reports {
		require.Contains(t, r.Message, texts[got[i]], got[i])
	}
	return got
}

func TestEachMistakeIsReportedAndNothingElse(t *testing.T) {
	reports, err := Run("./testdata/mistakes")
	require.NoError(t, err)
	got := requireWanted(t, "testdata/mistakes", reports)

	page, err := os.ReadFile(guide)
	require.NoError(t, err)
	require.NoError(t, analysis.Validate(Analyzers()))
	for _, a := range Analyzers() {
		require.Contains(t, strings.Join(got, "\n"), a.Name, "the test data has no mistake for this check")
		require.Contains(t, string(page), "`"+a.Name+"`", "the guide lacks this check")
	}
}

func TestAMissingPackageIsAnError(t *testing.T) {
	_, err := Run("./testdata/missing")
	require.ErrorContains(t, err, "testdata/missing")
}

func TestMissingMarkersAreExplained(t *testing.T) {
	reports, failure := Run("./testdata/markers")
	require.ErrorContains(t, failure, "doesn't compile")
	requireWanted(t, "testdata/markers", reports)

	page, err := os.ReadFile(guide)
	require.NoError(t, err)
	require.Contains(t, string(page), reports[0].Message)
	require.Contains(t, string(page), reports[1].Message)
}
