package gossip

import (
	"slices"

	"github.com/troupe-go/troupe/internal/gossip/memberdata"
	"github.com/troupe-go/troupe/internal/wire"
)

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

func readVersion(r *wire.Reader) string {
	s := r.String()
	if r.Err() == nil {
		if err := memberdata.ValidVersion(s); err != nil {
			r.Fail("%v", err)
		}
	}
	return s
}
