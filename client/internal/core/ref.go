package core

import (
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// RefTo returns the target for a ref that was in a message to the client.
func RefTo(at actor.Location) Target { return Target{Kind: Ref, Name: string(at.Append(nil))} }

// Location returns where a target of kind Ref is. ok is false for other targets.
func (t Target) Location() (at actor.Location, ok bool) {
	if t.Kind != Ref {
		return at, false
	}
	rest, err := at.Decode([]byte(t.Name))
	return at, err == nil && len(rest) == 0 && at != actor.Location{}
}

// IsEndpoint reports whether a target is an end of a stream.
func (t Target) IsEndpoint() bool {
	at, ok := t.Location()
	return ok && flow.IsEndpoint(at.Path)
}

// refRoot is where the client's refs to actors of the cluster are.
const refRoot = "/client"

// RefPath returns the path of the client's ref to something in the cluster. It contains the whole
// location, so that the cluster understands the ref when the client sends it back.
func RefPath(at actor.Location) string {
	return refRoot + at.Path + "/" + base64.RawURLEncoding.EncodeToString(at.Append(nil))
}

// TargetOfRef returns what a ref made with RefPath leads to. ok is false for other refs.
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

// ProxyRoot begins the paths of the actors in the cluster that stand for actors of clients.
const ProxyRoot = "/system/client-"

const maxOwn = 300 // bytes of a location that fits into a name

// ProxyName returns the name of the actor that stands for an actor of a client. The number makes
// it unique. It contains the location of the client's actor, so that the client recognises the ref
// when it comes back. Only a location that is too long is left out.
func ProxyName(number uint64, at []byte) string {
	if len(at) > maxOwn {
		at = nil
	}
	return fmt.Sprintf("client-%d-%s", number, base64.RawURLEncoding.EncodeToString(at))
}

// ProxyOf returns for which actor of a client an actor of the cluster stands. ok is false for all
// other actors.
func ProxyOf(path string) (at actor.Location, ok bool) {
	name, ok := strings.CutPrefix(path, ProxyRoot)
	_, own, _ := strings.Cut(name, "-")
	b, err := base64.RawURLEncoding.DecodeString(own)
	if !ok || err != nil {
		return at, false
	}
	return Target{Kind: Ref, Name: string(b)}.Location()
}
