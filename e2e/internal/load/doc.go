// Package load generates the requests of the drills, and records their results. [Clients] wait for
// each reply (a closed loop), so they slow down with the service. [Poisson] doesn't wait (an open
// loop), so it can overload the service.
package load
