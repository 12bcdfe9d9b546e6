// Package lifeline declares the interface through which the cluster uses the lifelines that
// remoting maintains.
//
// A lifeline is an idle connection that a running process never closes without notice. The
// operating system closes the connection when the process exits. So if it closes without notice,
// the peer's process has exited, provided that there is no proxy between the two nodes.
package lifeline
