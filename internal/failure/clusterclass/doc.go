// Package clusterclass extends package errclass with the errors of the cluster and its leases.
// Components that depend on the cluster use this package instead.
package clusterclass
