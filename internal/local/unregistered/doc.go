// Package unregistered logs a warning when a client, gateway or producer can't encode a message
// because its type isn't registered. It warns once for each type.
package unregistered
