// Package handle declares the internal API of package actor: the operations that Troupe's own
// components may use, but programs may not.
//
// Package actor imports this package, so the types here take actor.PID as a type parameter.
// Components obtain a [System] or a [Turn] from internal/local/access.
package handle
