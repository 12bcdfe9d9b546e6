// Package await waits for a limited time through the clock and the executor of a system, so that the simulator controls the wait.
package await
