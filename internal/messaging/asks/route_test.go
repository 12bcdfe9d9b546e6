package asks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/wire"
)

func TestAnAskFailsWithANodeOnlyIfNoOtherNodeIsKnownToHaveItsRequest(t *testing.T) {
	reports, drained, silent := wire.NodeEnd{ReportsMoves: true}, wire.NodeEnd{ReportsMoves: true, NothingWaits: true}, wire.NodeEnd{}
	for _, c := range []struct {
		name  string
		route Route
		end   wire.NodeEnd
		want  Fate
	}{
		{"the request never left the asker's node", Route{}, drained, StaysOpen},
		{"the request went to another node", Route{Location: Queued, Unmoved: true}, drained, StaysOpen},
		{"the asked actor was on the node", Route{Location: Queued, Addressed: true, Unmoved: true, AtNode: true}, reports, Unreachable},
		{"the asked actor forwarded the request", Route{Location: Queued, Addressed: true}, reports, StaysOpen},
		{"the request was forwarded back to the asked node", Route{Location: Queued, Addressed: true, AtNode: true}, reports, Unreachable},
		{"the asked node reported that it lost track", Route{Location: Untracked, Addressed: true, AtNode: true}, reports, StaysOpen},
		{"only the asker's node lost track", Route{Location: Untracked, Addressed: true, Unmoved: true, AtNode: true}, reports, Unreachable},
		{"the asked node doesn't report moves", Route{Location: Untracked, Addressed: true}, silent, Unreachable},
		{"the request was passed on to the node", Route{Location: Queued, AtNode: true}, reports, Abandoned},
		{"it was passed on to a node that doesn't report moves", Route{Location: Queued, Unmoved: true, AtNode: true}, silent, StaysOpen},
		{"it was passed on to several actors", Route{Location: Untracked, Unmoved: true, AtNode: true}, reports, StaysOpen},
		{"it may be waiting for the next incarnation", Route{Location: Queued, Unmoved: true, AtAddress: true}, reports, StaysOpen},
		{"nothing waits for the next incarnation", Route{Location: Queued, Unmoved: true, AtAddress: true}, drained, Abandoned},
	} {
		t.Run(c.name, func(t *testing.T) { require.Equal(t, c.want, c.route.Fate(c.end)) })
	}
}
