// Package clusteraccess gives Troupe's components access to the features of a cluster that programs
// don't need: the audit, and the comparison of settings between nodes.
package clusteraccess
