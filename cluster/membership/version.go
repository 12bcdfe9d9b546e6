package membership

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/internal/wire"
)

// maxVersionSize is the maximum length of an application version in bytes.
const maxVersionSize = 64

// appVersion is a parsed version: up to three numbers, the number after "+", and the rest.
type appVersion struct {
	numbers [4]uint64
	rest    string
}

// CompareVersions compares two versions of an application. A version has up to three
// numbers separated by dots, then optionally "+" and a number (the builds since then),
// then optionally "-" and any text. Numbers are compared first, in order. Next, a version
// without text is newer than one with text: "1.2" is newer than "1.2-rc1". Texts are
// compared alphabetically. A single word that isn't a number is older than any number. The
// empty version is the oldest.
func CompareVersions(a, b string) int {
	if a == "" || b == "" {
		return cmp.Compare(len(a), len(b))
	}
	x, _ := parseVersion(a)
	y, _ := parseVersion(b)
	if c := slices.Compare(x.numbers[:], y.numbers[:]); c != 0 {
		return c
	}
	if (x.rest == "") != (y.rest == "") {
		return cmp.Compare(len(y.rest), len(x.rest))
	}
	return cmp.Compare(x.rest, y.rest)
}

// ValidVersion returns an error if s isn't a valid version of an application.
func ValidVersion(s string) error {
	if len(s) > maxVersionSize {
		return fmt.Errorf("version of %d bytes: at most %d are allowed", len(s), maxVersionSize)
	}
	_, err := parseVersion(s)
	return err
}

func parseVersion(s string) (v appVersion, err error) {
	release, rest, hasRest := strings.Cut(s, "-")
	release, distance, hasDistance := strings.Cut(release, "+")
	if hasDistance {
		if n, err := strconv.ParseUint(distance, 10, 32); err == nil {
			v.numbers[3] = n
		} else {
			rest = strings.TrimPrefix(s, release+"+")
			hasRest = true
		}
	}
	segments := strings.Split(release, ".")
	if len(segments) > 3 {
		return v, fmt.Errorf("version %q: want at most three numbers, as in 1.2.3", s)
	}
	for i, segment := range segments {
		n, err := strconv.ParseUint(segment, 10, 32)
		if err != nil && len(segments) == 1 {
			return appVersion{rest: s}, nil // a word, such as a branch name
		}
		if err != nil {
			return v, fmt.Errorf("version %q: %q is no number: want one as in 1.2.3, 1.2.3+10 or 1.2.3-rc1", s, segment)
		}
		v.numbers[i] = n
	}
	if hasRest {
		v.rest = rest
	}
	return v, nil
}

// versions returns the application versions of all members that have one, sorted alphabetically and
// without duplicates.
func (s State) versions() []string {
	var out []string
	for _, m := range s.members {
		if m.AppVersion != "" {
			out = append(out, m.AppVersion)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// NewestVersion returns the newest application version among the members of the role (""
// for all) that are Up, and whether all of them have it. During a rolling update, all is
// false.
func (s State) NewestVersion(role string) (newest string, all bool) {
	all, first := true, true
	for _, m := range s.members {
		if !m.HasRole(role) || !m.Status.IsUp() {
			continue
		}
		if c := CompareVersions(m.AppVersion, newest); first || c != 0 {
			all = first
			if first || c > 0 {
				newest = m.AppVersion
			}
		}
		first = false
	}
	return newest, all
}

func readVersion(r *wire.Reader) string {
	s := r.String()
	if r.Err() == nil {
		if err := ValidVersion(s); err != nil {
			r.Fail("%v", err)
		}
	}
	return s
}
