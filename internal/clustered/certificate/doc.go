// Package certificate lists the certificates that a node serves or presents, so that package
// management/doctor can report those that expire.
package certificate
