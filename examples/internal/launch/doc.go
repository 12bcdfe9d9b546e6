// Package launch runs the nodes of an example as child processes of one parent.
//
// Call [CheckListen] and [CheckFile] first, to detect occupied ports and unusable data files before
// any node starts, and [CheckShared] to detect environment variables that the nodes can't share. Then
// call [New] and [Launcher.Run].
//
// Guarantees:
//
//   - The output of all nodes is merged into one stream. Lines are not interleaved, and each is
//     prefixed with the name of its node.
//   - The children exit even if the parent is killed. Each child has a pipe from the parent, and
//     leaves the cluster when the pipe closes.
//   - The nodes are stopped in the configured order, and killed if they take too long.
//   - A node that was downed or has crashed is restarted, with exponential backoff if it keeps
//     failing. A node that reports an invalid configuration is not restarted, nor by default one
//     that has left.
//
// Each child process must leave the cluster when the context from [Supervised] is done, and use the
// exit codes of this package.
package launch

// One goroutine per node starts the process and restarts it when necessary. Launcher.mu is held
// both to start a process and to begin the shutdown, so the shutdown can't miss a process that is
// being restarted.
//
// Start reading with launcher.go, then process.go.
