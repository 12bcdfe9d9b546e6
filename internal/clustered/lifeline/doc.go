// Package lifeline declares the interface through which the cluster uses the lifelines that
// remoting maintains.
//
// A lifeline is an idle connection that a running process never closes without notice. The
// operating system closes the connection when the process exits. So if it closes without notice,
// the peer's process has exited, provided that there is no proxy between the two nodes.
//
// # Operating systems
//
// Only Linux is known to send a FIN when a process exits, and never for a process that is still
// running. These statements about other systems come from reading, not from tests:
//
//   - macOS can revoke the sockets of a running process, for example when a content filter (a
//     firewall extension) drops a connection, or when the kernel runs out of network buffers. It
//     shuts the socket down, which sends a FIN, and only then resets it; see sodefunct and
//     tcp_usr_shutdown in XNU 11417. One such event can affect all lifelines of a node, and so
//     deceive all its monitors at once.
//   - Windows documents the reset for closesocket, and WSARecv distinguishes it from an orderly
//     close. However, it is observed to reset the connections of an exited process too
//     (https://github.com/oven-sh/bun/pull/34556), so a lifeline would never prove a real death.
//
// No other network event counts as proof on any system. That includes a refused connection, with
// which macOS and Windows may answer when a running process's listen backlog is full, and the
// timeouts and resets after a machine has slept.
package lifeline
