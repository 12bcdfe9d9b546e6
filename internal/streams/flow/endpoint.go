package flow

import (
	"encoding/hex"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// An endpoint is the actor that runs one side of a stream. Its name contains a secret that can't be
// guessed, so knowing its path proves the right to use the stream.
const (
	endpointName = "stream-"
	endpointPath = "/system/" + endpointName
	secretDigits = 32
)

// EndpointName returns the actor name, under /system, of the stream endpoint with the given secret.
func EndpointName(secret [2]uint64) string {
	return endpointName + hex.EncodeToString(wire.AppendUint64(wire.AppendUint64(nil, secret[0]), secret[1]))
}

// IsEndpoint reports whether path belongs to an endpoint, the actor that runs one side of a stream.
func IsEndpoint(path string) bool {
	secret, ok := strings.CutPrefix(path, endpointPath)
	return ok && len(secret) == secretDigits && !strings.Contains(secret, "/")
}

// LeadsToEndpoint reports whether messages to path may reach a stream endpoint: path belongs to an
// endpoint, to a client's ref to an endpoint, or to a gateway's proxy for an actor of a client.
func LeadsToEndpoint(path string) bool {
	return strings.Contains(path, endpointPath) || strings.Contains(path, "/system/client-")
}

// Relay lets a gateway learn which streams it passes to a client. It is implemented by the System
// field of the codec.Scope with which the gateway encodes that client's messages.
type Relay interface {
	// EndpointSent is called when a ref to the stream endpoint is encoded for the client.
	EndpointSent(endpoint actor.PID)
}
