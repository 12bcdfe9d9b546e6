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

func TestEachMistakeIsReportedAndNothingElse(t *testing.T) {
	reports, err := Run("./testdata/mistakes")
	require.NoError(t, err)

	var want, got []string
	expectation, texts := regexp.MustCompile(`// want (\w+) "(.*)"`), map[string]string{}
	files, err := filepath.Glob("testdata/mistakes/*.go")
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

	page, err := os.ReadFile("../../../../docs/guides/common-mistakes.md")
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
