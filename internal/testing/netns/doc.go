// Package netns creates Linux network namespaces for tests.
//
// The namespaces are anonymous and not mounted, so each disappears once its creator and the
// processes inside it have exited. The package never changes the machine's own namespace. It needs
// the capability CAP_SYS_ADMIN and the ip command. On systems other than Linux, [New] returns an
// error.
package netns

// Design: a Namespace is an open file descriptor for the kernel's namespace. Linux assigns
// namespaces per thread, so Namespace.Do locks a goroutine to a thread, moves that thread into the
// namespace, and moves it back afterwards.
//
// Start reading with netns.go, then netns_linux.go.
