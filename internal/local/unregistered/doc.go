// Package unregistered warns once per type of messages that clients, gateways and producers can't encode,
// because the type isn't registered.
package unregistered
