package memberdata

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// VersionSizeMax is the maximum length of an application version in bytes.
const VersionSizeMax = 64

// appVersion is a parsed version: up to three numbers, the number after "+", and the rest.
type appVersion struct {
	numbers [4]uint64
	rest    string
}

// ValidVersion returns an error if s isn't a valid version of an application.
func ValidVersion(s string) error {
	if len(s) > VersionSizeMax {
		return fmt.Errorf("version of %d bytes: at most %d are allowed", len(s), VersionSizeMax)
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

// CompareVersions implements membership.CompareVersions, which describes the order.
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
