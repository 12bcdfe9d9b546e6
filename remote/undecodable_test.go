package remote

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// A node that starts fewer Troupe components than its peers receives messages for the missing ones.
// These are logged only at debug level.
func TestPartsOfTroupeThatArentStartedAreNoWarning(t *testing.T) {
	for name, want := range map[string]string{"troupe.sharding.Unknown.v1": `"level":"debug"`, "shop.Unknown": `"level":"warn"`} {
		var log bytes.Buffer
		inBubble(t, Config{}, &log, func(t *testing.T, net *memnet.Network, r *endpoint) {
			h := guest(r)
			h.From.Addr = "x:1"
			c := crudely(t, net, "x:1", r)
			c.say(proto.AppendHello(nil, h))
			c.say(proto.EndFrame(proto.AppendMessage(nil, h.From, proto.BareForm, actor.Location{Path: "/user/x"}, actor.Location{}, 0, name), 0))
			require.EqualValues(t, 1, r.Stats().Undecodable)
		})
		for line := range bytes.SplitSeq(log.Bytes(), []byte("\n")) {
			if bytes.Contains(line, []byte("\"message can't be decoded\"")) {
				require.Contains(t, string(line), want)
				want = ""
			}
		}
		require.Empty(t, want, "it is logged")
	}
}
