package membership

import "github.com/troupe-go/troupe/internal/gossip/memberdata"

// CompareVersions compares two versions of an application. A version has up to three
// numbers separated by dots, then optionally "+" and a number (the builds since then),
// then optionally "-" and any text. Numbers are compared first, in order. Next, a version
// without text is newer than one with text: "1.2" is newer than "1.2-rc1". Texts are
// compared alphabetically. A single word that isn't a number is older than any number. The
// empty version is the oldest.
func CompareVersions(a, b string) int { return memberdata.CompareVersions(a, b) }

// NewestVersion returns the newest application version among the members of the role (""
// for all) that are Up, and whether all of them have it. During a rolling update, all is
// false.
func (s State) NewestVersion(role string) (newest string, all bool) {
	all, first := true, true
	for _, m := range s.Members() {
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
