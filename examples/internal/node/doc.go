// Package node defines the command-line flags that the cluster examples share, and builds a
// [cluster.Runner] from them.
//
// A node without flags listens on a free port of this machine only, and is its own seed. To accept
// connections from other machines, it needs a secret or certificates.
//
// Call [Flags.Define] before parsing the command line, and [Flags.Runner] afterwards. Then pass the
// runner to [Main], which runs the node and exits the process.
package node
