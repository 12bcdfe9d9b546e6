package remote

import (
	"fmt"
	"strings"
)

// maxPatterns is the maximum number of path patterns in one setting.
const maxPatterns = 64

// checkPatterns returns an error if a pattern for actor paths is malformed, or if there are too
// many patterns.
func checkPatterns(patterns []string) error {
	if len(patterns) > maxPatterns {
		return fmt.Errorf("%d patterns, at most %d", len(patterns), maxPatterns)
	}
	for _, p := range patterns {
		if !strings.HasPrefix(p, "/") {
			return fmt.Errorf("%q is not an absolute path such as /user/images/*", p)
		}
		if strings.HasSuffix(p, "/") || strings.Contains(p, "//") {
			return fmt.Errorf("%q has an empty name, and no path does; write it without the last or the double slash", p)
		}
		if at := strings.Index(p, "**"); at >= 0 && (at != len(p)-2 || p[at-1] != '/') {
			return fmt.Errorf("%q: ** stands for everything below, at the end only", p)
		}
	}
	return nil
}

func matchesAny(patterns []string, path string) bool {
	for _, p := range patterns {
		if matchesPath(p, path) {
			return true
		}
	}
	return false
}

// matchesPath reports whether pattern matches an actor path. In a pattern, * matches one path
// element, and a final ** matches one or more.
func matchesPath(pattern, path string) bool {
	for pattern != "" && path != "" {
		var want, name string
		want, pattern, _ = strings.Cut(pattern[1:], "/")
		name, path, _ = strings.Cut(path[1:], "/")
		if want == "**" {
			return name != ""
		}
		if want != "*" && want != name || name == "" {
			return false
		}
		if pattern != "" {
			pattern = "/" + pattern
		}
		if path != "" {
			path = "/" + path
		}
	}
	return pattern == "" && path == ""
}
