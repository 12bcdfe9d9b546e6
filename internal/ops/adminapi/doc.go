// Package adminapi defines the JSON bodies of the management API. Package management encodes them
// and command troupe decodes them.
//
// The bodies are released API: add fields, and never rename or remove one.
// management/openapi.yaml describes them for clients, and a test compares it with real responses.
package adminapi

// Read messages.go, cluster.go, node.go, actors.go, sharding.go, entities.go, entityname.go, persistence.go, sagas.go, feeds.go, outboxes.go, data.go, log.go.
