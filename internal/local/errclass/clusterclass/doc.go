// Package clusterclass completes package errclass with the errors of the cluster and its leases. Components above the
// cluster use this package.
package clusterclass
