package release

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"strings"
)

// Troupe's modules share internal packages and unstated assumptions, so a program must take all of
// them from one release. Two checks enforce that.

// ModulesMustBeRelease012 makes the compiler refuse a program that mixes releases. Each of Troupe's
// other modules refers to this constant, and each release renames it. The compiler's error then
// names the release that the other module belongs to.
const ModulesMustBeRelease012 = true

// release010Time is the time of the commit of release 0.10, as a pseudo-version spells it. Modules
// up to that release lack the reference to the constant above, so [CheckModules] recognises them by
// their versions. None of them has a tag.
const release010Time = "20270105122844"

var pseudoVersion = regexp.MustCompile(`^v0\.0\.0-(\d{14})-[0-9a-f]{12}$`)

// CheckModules returns an error if the program contains one of Troupe's modules from release 0.10 or
// earlier. It can't recognise a module that the program's go.mod replaces with a folder.
func CheckModules() error {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return nil
	}
	return checkModules(info)
}

func checkModules(info *debug.BuildInfo) error {
	for _, m := range info.Deps {
		if !strings.HasPrefix(m.Path, module+"/") {
			continue
		}
		version := m.Version
		if m.Replace != nil {
			version = m.Replace.Version
		}
		if found := pseudoVersion.FindStringSubmatch(version); found != nil && found[1] <= release010Time {
			return fmt.Errorf("the module %s %s belongs to an earlier release than the rest of Troupe; "+
				"update all of Troupe's modules together, with go get %s/...@COMMIT", m.Path, version, module)
		}
	}
	return nil
}
