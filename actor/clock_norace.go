//go:build !race

package actor

// raceDetector reports whether the program was built with the race detector.
const raceDetector = false
