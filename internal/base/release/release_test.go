package release

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReleaseIsReadFromTheBuild(t *testing.T) {
	shop := debug.Module{Path: "example.com/shop", Version: "v9.0.0"}
	for title, c := range map[string]struct {
		main debug.Module
		dep  debug.Module
		want string
	}{
		"a dependency":           {shop, debug.Module{Path: module, Version: "v1.2.3"}, "v1.2.3"},
		"replaced by a fork":     {shop, debug.Module{Path: module, Version: "v1.2.3", Replace: &debug.Module{Version: "v1.2.4"}}, "v1.2.4"},
		"replaced by a folder":   {shop, debug.Module{Path: module, Version: "v1.2.3", Replace: &debug.Module{Version: "(devel)"}}, ""},
		"only a nested module":   {shop, debug.Module{Path: module + "/codec/protobuf", Version: "v1.2.3"}, ""},
		"the main module":        {debug.Module{Path: module, Version: "v1.2.3"}, debug.Module{}, "v1.2.3"},
		"an example in checkout": {debug.Module{Path: module + "/examples", Version: "v1.2.3+dirty"}, debug.Module{Path: module, Version: "(devel)"}, "v1.2.3+dirty"},
		"a test":                 {debug.Module{Path: module, Version: "(devel)"}, debug.Module{}, ""},
	} {
		require.Equal(t, c.want, of(&debug.BuildInfo{Main: c.main, Deps: []*debug.Module{&c.dep}}), title)
	}
}
