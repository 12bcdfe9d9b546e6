// Package access is the way from Troupe's components into package actor. It returns the handles that internal/base/handle
// declares, without an allocation or a lock.
package access
