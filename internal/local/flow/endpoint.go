package flow

import (
	"encoding/hex"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// An endpoint is the actor that runs one side of a stream. Its name can't be guessed, so whoever knows
// its path was given the stream.
const (
	endpointName = "stream-"
	endpointPath = "/system/" + endpointName
	secretDigits = 32
)

// EndpointName returns the name of an endpoint, which is a child of /system.
func EndpointName(secret [2]uint64) string {
	return endpointName + hex.EncodeToString(wire.AppendUint64(wire.AppendUint64(nil, secret[0]), secret[1]))
}

// IsEndpoint reports whether a path is that of an endpoint.
func IsEndpoint(path string) bool {
	secret, ok := strings.CutPrefix(path, endpointPath)
	return ok && len(secret) == secretDigits && !strings.Contains(secret, "/")
}

// LeadsToEndpoint reports whether a path is that of an endpoint, of a client's ref to an
// endpoint, or of an actor that stands for an actor of a client.
func LeadsToEndpoint(path string) bool {
	return strings.Contains(path, endpointPath) || strings.Contains(path, "/system/client-")
}

// Relay is the System of a codec.Scope in which a gateway encodes messages for a client.
type Relay interface {
	// EndpointSent says that the client is given a ref to an endpoint.
	EndpointSent(endpoint actor.PID)
}
