package actor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTemporaryRefsAreDescribedForLogs(t *testing.T) {
	for want, at := range map[string]Location{
		"an ask on a:1":                              {System: "shop", Addr: "a:1", Path: "/temp/7", ID: 7},
		"an ask on a:1 that has ended":               {System: "shop", Addr: "a:1", Path: "/temp/3w5e11264sgsf", ID: tempOver},
		"a temporary receiver on a:1 that has ended": {System: "shop", Addr: "a:1", Path: "/temp/~3w5e11264sgsf", ID: tempOver},
		"troupe://shop@a:1/temp/~7#7":                {System: "shop", Addr: "a:1", Path: "/temp/~7", ID: 7},
		"troupe://shop@a:1/user/temp/7#7":            {System: "shop", Addr: "a:1", Path: "/user/temp/7", ID: 7},
		`an ask on a\n:1`:                            {System: "shop", Addr: "a\n:1", Path: "/temp/7", ID: 7},
	} {
		ref := &deadTarget{loc: at}
		ref.t = ref
		require.Equal(t, want, brief(PID{p: &ref.process}))
	}
	require.Equal(t, "troupe:nobody", brief(PID{}))
}
