package api

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The constant must name the release after the newest one in the table of releases. If it kept its
// name, a module of the newest release would compile with the next root module.
func TestEachModuleCompilesOnlyWithTheRootModuleOfItsRelease(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs", "reference", "compatibility.md"))
	require.NoError(t, err)
	newest := regexp.MustCompile(`(?m)^\| 0\.(\d+) \|`).FindSubmatch(page)
	require.NotNil(t, newest, "compatibility.md has no table of releases")
	minor, err := strconv.Atoi(string(newest[1]))
	require.NoError(t, err)
	reference := fmt.Sprintf(".ModulesMustBeRelease0%d\n", minor+1)

	checked := 0
	for _, p := range list(t) {
		if p.ImportPath != p.Module.Path || !strings.HasPrefix(p.ImportPath, module) || private.MatchString(p.ImportPath) {
			continue
		}
		file := filepath.Join(root, strings.TrimPrefix(p.ImportPath, module), "release.go")
		text, err := os.ReadFile(file)
		require.NoError(t, err, "each published module needs this file")
		require.Contains(t, strings.ReplaceAll(string(text), "\r", ""), reference, "rename the constant in package release, and in %s", file)
		checked++
	}
	require.Positive(t, checked)
}
