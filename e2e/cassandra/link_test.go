package cassandra_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/golist"
)

func TestOnlyAProgramThatListsTheDriverLinksIt(t *testing.T) {
	linksDriver := func(patterns ...string) bool {
		packages, err := golist.List("../..", append([]string{"-deps"}, patterns...)...)
		require.NoError(t, err)
		return slices.ContainsFunc(packages, func(p golist.Package) bool {
			return strings.Contains(p.ImportPath, "gocql") || strings.Contains(p.ImportPath, "/persistence/cassandra")
		})
	}
	require.True(t, linksDriver("./examples/artifactstate"))
	require.False(t, linksDriver("./...", "./persistence/sqlite/...", "./persistence/postgres/...", "./kafka/...", "./examples/shop"))
}
