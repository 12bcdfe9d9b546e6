package remote

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAStarMatchesOnePathSegmentAndTwoStarsMatchAllDescendants(t *testing.T) {
	for pattern, c := range map[string]struct{ yes, no []string }{
		"/user/a":    {[]string{"/user/a"}, []string{"/user", "/user/a/b", "/user/b", ""}},
		"/user/*":    {[]string{"/user/a", "/user/b"}, []string{"/user", "/user/a/b", "/user/"}},
		"/user/*/b":  {[]string{"/user/a/b"}, []string{"/user/b", "/user/a/c"}},
		"/user/a/**": {[]string{"/user/a/b", "/user/a/b/c"}, []string{"/user/a", "/user/b/c"}},
	} {
		require.NoError(t, checkPatterns([]string{pattern}))
		for _, path := range c.yes {
			require.True(t, matchesPath(pattern, path), "%s %s", pattern, path)
		}
		for _, path := range c.no {
			require.False(t, matchesPath(pattern, path), "%s %s", pattern, path)
		}
	}
	require.ErrorContains(t, checkPatterns([]string{"user"}), "absolute")
	require.ErrorContains(t, checkPatterns([]string{"/a/**/b"}), "at the end only")
	require.ErrorContains(t, checkPatterns(make([]string, 65)), "at most 64")
}
