package release

import (
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/troupe-go/troupe/internal/wire"
)

const module = "github.com/troupe-go/troupe"

// linked overrides the version that [Current] returns. It is set with the linker's -X flag, so that
// a build from a checkout can behave like an installed release.
var linked string

// Current returns Troupe's module version in this program, or "" if the build doesn't record it.
func Current() string {
	if linked != "" {
		return linked
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	return of(info)
}

func of(info *debug.BuildInfo) string {
	for _, m := range info.Deps {
		if m.Path != module {
			continue
		}
		if m.Replace != nil {
			m = m.Replace
		}
		if strings.HasPrefix(m.Version, "v") { // a folder has the version "(devel)", or none
			return m.Version
		}
	}
	// A program of Troupe's own repository has the version of the checkout.
	if m := info.Main; strings.HasPrefix(m.Path+"/", module+"/") && strings.HasPrefix(m.Version, "v") {
		return m.Version
	}
	return ""
}

// Protocol is the range of protocol versions that a program speaks.
type Protocol struct {
	Oldest, Newest uint64
	Release        string // Troupe release of the program; empty if unknown
}

// String describes the range of versions and the release. It sanitises the release, which may have
// been received from another program.
func (p Protocol) String() string {
	text := fmt.Sprintf("protocol %d", p.Newest)
	if p.Oldest != p.Newest {
		text = fmt.Sprintf("protocols %d to %d", p.Oldest, p.Newest)
	}
	if p.Release == "" {
		return text
	}
	return fmt.Sprintf("%s (Troupe %s)", text, wire.Printable(p.Release))
}

// Overlaps reports whether the two ranges have a version in common.
func (p Protocol) Overlaps(other Protocol) bool {
	return max(p.Oldest, other.Oldest) <= min(p.Newest, other.Newest)
}

// Remedy returns the advice to upgrade the older of two programs that have no protocol version in
// common. name describes the program that speaks p, and otherName the one that speaks other.
func (p Protocol) Remedy(name string, other Protocol, otherName string) string {
	if other.Newest < p.Newest {
		name = otherName
	}
	return "upgrade Troupe on " + name
}
