// Package lifecycle has the hooks with which Troupe's own components end the actors that they
// host without losing accepted work. Package actor implements them; programs can't name them.
package lifecycle

// Reading order: lifecycle.go, host.go, room.go, incarnation.go, hosted.go.
