package crossing

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// The actor paths that this package serves. Within a path, a node is written as its escaped
// address, a slash and its UID.
const (
	// gateRoot is the prefix of the paths on an entrance. It is followed by the sending node, the
	// route epoch, whether replies retrace the route, and the target's path.
	gateRoot = "/zone-gate/"
	// relayRoot is the prefix of the paths on a relay. It is followed by the entrance node and the
	// path on that entrance.
	relayRoot = "/zone-relay/"
	// originPath is the path at which a node receives the departure messages of leaving nodes.
	originPath = "/zone-origin/"
	// backlogPath is the path at which a relay receives the departure messages of leaving
	// entrances.
	backlogPath = "/zone-backlog/"
)

// probe is a request that tests a new route, or confirms that the earlier messages on a route have
// arrived. The entrance answers it with true.
type probe struct {
	// Type is the wire name of a message that waits to be sent, or empty. A relay that doesn't know
	// this type fails the probe.
	Type string
}

// departure announces that Node is leaving. The answer is a bool. A sender in another zone, or a
// relay, reports whether it has sent its last message to Node. A member of Node's own zone that is
// asked at originPath reports whether it has had no contact with other zones.
type departure struct{ Node membership.Node }

// Register registers the messages of this package.
func Register(reg *codec.Registry) error {
	if err := codec.Register[probe](reg, "troupe.crossing.Probe.v1", codec.PermissionMember); err != nil {
		return err
	}
	return codec.Register[departure](reg, "troupe.crossing.Departure.v1", codec.PermissionMember)
}

func (m probe) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendBytes(b, []byte(m.Type)), nil
}

func (m *probe) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Type = string(r.Bytes())
	return r.Err()
}

func (m departure) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return m.Node.Append(b), nil }

func (m *departure) DecodeWire(_ codec.Scope, b []byte) (err error) {
	m.Node, _, err = membership.DecodeNode(b)
	return err
}

// gateName is the parsed form of the actor path at which an entrance receives messages from another
// zone.
type gateName struct {
	origin  membership.Node
	epoch   uint64
	retrace bool
	target  string // path of the actor that the messages are for
}

func (g gateName) path() string {
	return fmt.Sprintf("%s%s/%d/%t%s", gateRoot, nodeText(g.origin), g.epoch, g.retrace, g.target)
}

func parseGate(path string) (g gateName, ok bool) {
	rest, isGate := strings.CutPrefix(path, gateRoot)
	g.origin, rest, ok = cutNode(rest)
	parts := strings.SplitN(rest, "/", 3)
	if !isGate || !ok || len(parts) < 3 {
		return g, false
	}
	epoch, err := strconv.ParseUint(parts[0], 10, 64)
	g.epoch, g.retrace, g.target = epoch, parts[1] == "true", "/"+parts[2]
	return g, err == nil && !strings.HasPrefix(g.target, gateRoot)
}

func relayPath(entrance membership.Node, gate string) string {
	return relayRoot + nodeText(entrance) + gate
}

func parseRelay(path string) (entrance membership.Node, gate string, ok bool) {
	entrance, rest, ok := cutNode(strings.TrimPrefix(path, relayRoot))
	_, isGate := parseGate("/" + rest)
	return entrance, "/" + rest, ok && isGate
}

func nodeText(n membership.Node) string { return fmt.Sprintf("%s/%d", url.PathEscape(n.Addr), n.UID) }

func cutNode(text string) (n membership.Node, rest string, ok bool) {
	parts := strings.SplitN(text, "/", 3)
	if len(parts) < 3 {
		return n, "", false
	}
	addr, addrErr := url.PathUnescape(parts[0])
	uid, uidErr := strconv.ParseUint(parts[1], 10, 64)
	return membership.Node{Addr: addr, UID: uid}, parts[2], addrErr == nil && uidErr == nil
}

func nodeOf(pid actor.PID) membership.Node {
	at := pid.Location()
	return membership.Node{Addr: at.Addr, UID: at.UID}
}

func refAt(sys *actor.System, n membership.Node, path string) actor.PID {
	return sys.RefOf(actor.Location{System: sys.Name(), Addr: n.Addr, UID: n.UID, Path: path})
}
