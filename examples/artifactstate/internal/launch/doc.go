// Package launch runs the nodes of the example as child processes of one parent.
//
// Guarantees:
//
//   - Ports that are taken and data files that can't be used are found before any node is
//     started. The error says which one it is and what to do.
//   - Every line that a node writes appears whole, on a single stream, after the name of
//     the node.
//   - Children don't outlive the parent, however it ends: each has a pipe to the parent,
//     and leaves the cluster when the pipe closes.
//   - The nodes are stopped in the configured order, and killed if they take too long.
//   - A node that was downed or has crashed is restarted, after growing pauses if it keeps
//     failing. One that has left, or that reports an invalid configuration, is not.
//
// Duties: the child processes must leave when their standard input closes, ignore the
// interrupt that a terminal also sends to them, and end with the exit codes of this
// package.
package launch

// Reading order: check.go, process.go, launcher.go, banner.go.
