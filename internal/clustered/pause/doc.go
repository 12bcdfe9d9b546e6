// Package pause keeps entities and singletons from working after their process was frozen for so
// long that the cluster may have replaced them.
//
// Each actor system has a [Guard]. The heartbeat actor of package cluster keeps moving the guard's
// deadline a few seconds into the future, and the runtime consults the guard before it runs any code
// of a guarded actor. A frozen process can't move the deadline, so its actors find it expired when
// they resume, whichever goroutine runs first.
//
// The package imports no other part of Troupe's runtime, so that package actor can use it.
package pause
