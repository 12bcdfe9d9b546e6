// Package handle declares all that package actor offers to Troupe's components beyond its exported names.
//
// The package lies beneath package actor, so its types take actor.PID as a parameter. Components get their handles from
// internal/local/access.
package handle
