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

// The paths of this package. A node is written as its escaped address, a slash and its uid.
const (
	gateRoot    = "/zone-gate/"    // then the origin, the epoch, whether replies retrace the route, and the target's path
	relayRoot   = "/zone-relay/"   // then the entrance, and the path of its gate
	originPath  = "/zone-origin/"  // takes a departure
	backlogPath = "/zone-backlog/" // takes the departure of an entrance to which this node relays
)

// probe opens or closes a route, or ends a window. The gate answers it with true.
type probe struct {
	// Type is the name of a message type that a relay must know.
	Type string
}

// departure says that a node is leaving. The answer is a bool: an origin or a relay says whether it has sent its last
// message to the node, and a member of the node's zone says whether it has had no contact with another zone.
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

// gateName is what the path of a gate says.
type gateName struct {
	origin  membership.Node
	epoch   uint64
	retrace bool
	target  string // a path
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
