package release

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAModuleOfAnEarlierReleaseIsRefused(t *testing.T) {
	const (
		kafka      = module + "/kafka"
		release09  = "v0.0.0-20270102000000-62097386a000"
		release010 = "v0.0.0-20270105122844-bbcdf39b60ea"
		later      = "v0.0.0-20270108121429-67f95f1b95ea"
	)
	for title, c := range map[string]struct {
		dep     debug.Module
		refused bool
	}{
		"release 0.10":                {debug.Module{Path: kafka, Version: release010}, true},
		"an earlier release":          {debug.Module{Path: kafka, Version: release09}, true},
		"replaced with release 0.10":  {debug.Module{Path: kafka, Version: later, Replace: &debug.Module{Path: kafka, Version: release010}}, true},
		"a later commit":              {debug.Module{Path: kafka, Version: later}, false},
		"a tag":                       {debug.Module{Path: kafka, Version: "v0.11.0"}, false},
		"a workspace":                 {debug.Module{Path: kafka, Version: "(devel)"}, false},
		"replaced with a folder":      {debug.Module{Path: kafka, Version: release010, Replace: &debug.Module{Path: "../kafka", Version: "(devel)"}}, false},
		"a module with a longer name": {debug.Module{Path: module + "-extras", Version: release09}, false},
	} {
		t.Run(title, func(t *testing.T) {
			err := checkModules(&debug.BuildInfo{Deps: []*debug.Module{{Path: module, Version: later}, &c.dep}})
			if c.refused {
				require.ErrorContains(t, err, "the module "+kafka+" v0.0.0-")
			} else {
				require.NoError(t, err)
			}
		})
	}
}
