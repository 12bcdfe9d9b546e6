package core

import (
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

// RefTo returns the target that addresses the actor at the given location. Clients use it for refs
// that they have received in messages.
func RefTo(at actor.Location) Target { return Target{Kind: Ref, Name: string(at.Append(nil))} }

// Location decodes the actor location in a target of kind Ref. ok is false for other kinds, and if
// the location is malformed.
func (t Target) Location() (at actor.Location, ok bool) {
	if t.Kind != Ref {
		return at, false
	}
	rest, err := at.Decode([]byte(t.Name))
	return at, err == nil && len(rest) == 0 && at != actor.Location{}
}

// IsEndpoint reports whether t is a stream endpoint: the producer's or consumer's side of a stream.
func (t Target) IsEndpoint() bool {
	at, ok := t.Location()
	return ok && flow.IsEndpoint(at.Path)
}

// refRoot is the path prefix of a client's refs to actors in the cluster.
const refRoot = "/client"

// RefPath returns the path of a client's ref to the cluster actor at the given location. The path
// embeds the whole location, so that a gateway can resolve the ref if the client sends it back.
func RefPath(at actor.Location) string {
	return refRoot + at.Path + "/" + base64.RawURLEncoding.EncodeToString(at.Append(nil))
}

// TargetOfRef extracts the original cluster location from a ref whose path was created by
// [RefPath]. ok is false for any other ref.
func TargetOfRef(ref actor.Location) (at actor.Location, ok bool) {
	if ref.Addr != "" || !strings.HasPrefix(ref.Path, refRoot+"/") {
		return at, false
	}
	b, err := base64.RawURLEncoding.DecodeString(ref.Path[strings.LastIndexByte(ref.Path, '/')+1:])
	if err != nil {
		return at, false
	}
	return Target{Kind: Ref, Name: string(b)}.Location()
}

// ProxyRoot is the path prefix of the proxy actors that represent clients' actors in the cluster.
const ProxyRoot = "/system/client-"

const maxEmbeddedLocation = 300 // size limit in bytes for a location embedded in a proxy's name

// ProxyName returns the name of the proxy actor that represents a client's actor in the cluster.
// number makes the name unique. The name embeds at, the encoded location of the client's actor, so
// that the client recognises its own actor if the ref is sent back. A location longer than 300
// bytes is omitted.
func ProxyName(number uint64, at []byte) string {
	if len(at) > maxEmbeddedLocation {
		at = nil
	}
	return fmt.Sprintf("client-%d-%s", number, base64.RawURLEncoding.EncodeToString(at))
}

// ProxyOf returns the location of the client's actor that the proxy actor at path represents. ok is
// false if path isn't a proxy's path or embeds no location.
func ProxyOf(path string) (at actor.Location, ok bool) {
	name, ok := strings.CutPrefix(path, ProxyRoot)
	_, own, _ := strings.Cut(name, "-")
	b, err := base64.RawURLEncoding.DecodeString(own)
	if !ok || err != nil {
		return at, false
	}
	return Target{Kind: Ref, Name: string(b)}.Location()
}
