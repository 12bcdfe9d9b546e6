// Package lifeline connects the cluster to the lifelines of remoting.
//
// A lifeline is an idle connection that a running process never closes without notice. The operating
// system closes the connection when the process ends, so a close without notice proves that end,
// provided that no proxy lies between the two nodes.
package lifeline
