// Package adminapi defines the JSON bodies of the management API. Package management encodes them
// and command troupe decodes them.
//
// The bodies are released API: add fields, and never rename or remove one.
// management/openapi.yaml describes them for clients, and a test compares it with real responses.
package adminapi

// Design
//
// The server and the command share these types so that their JSON can't drift apart. The types are
// plain data, grouped into one file for each area of the API. They follow three conventions. A
// paginated response has a field Next, which the client passes in its next request. A response that
// is collected from several nodes lists the nodes that didn't answer, instead of failing. And a
// part of a response that can't be produced is replaced by a field with the reason.
//
// Start reading with messages.go, then node.go and cluster.go.
