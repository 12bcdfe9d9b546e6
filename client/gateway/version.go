package gateway

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/base/release"
)

// versionWarningEvery is the minimum interval between warnings about clients with an incompatible
// protocol version. Such clients reconnect every second, and would flood the log.
const versionWarningEvery = time.Minute

// refuseVersion rejects a client whose Hello frame has an unsupported protocol version. It sends
// the reason and closes the connection.
func (s *session) refuseVersion(hello core.Frame) {
	g := s.gateway
	own := release.Protocol{Oldest: core.Version, Newest: core.Version, Release: release.Current()}
	theirs := release.Protocol{Oldest: hello.Number, Newest: hello.Number, Release: hello.Text}
	text := fmt.Sprintf("the client speaks %v, and the gateway speaks %v: %s", theirs, own, own.Remedy("the gateway's node", theirs, "the client"))
	if g.versionWarningDue() {
		g.sys.Log().Warn().Str("client", s.addr).Msg("client refused: " + text)
	}
	s.send(core.Frame{Kind: core.Refused, Number: core.Version, Text: text})
	s.conn.CloseAfterFlush()
}

func (g *Gateway) versionWarningDue() bool {
	now := g.sys.Clock().Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	if now.Before(g.nextVersionWarning) {
		return false
	}
	g.nextVersionWarning = now.Add(versionWarningEvery)
	return true
}
