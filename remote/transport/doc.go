// Package transport provides the byte streams on which package remote runs: TCP and mutual TLS.
//
// [Transport] is the interface that remoting runs on; [TCP] implements it for production,
// optionally with [TLS]. testkit/memnet implements it in memory, and testkit/simtest in simulated
// time. Check your own implementation with package transporttest.
//
// # Guarantees
//
//   - A [Conn] delivers bytes in order, each direction independently, until it ends; its
//     [Handler] is told exactly once that it has ended, and why.
//   - No method of a Conn blocks.
//   - The connections of [TCP] can be lifelines ([LifelineConn]), which a running process ends only with a reset.
//   - With TLS, both ends are authenticated before the handler gets a byte: TLS 1.3, certificates
//     on both sides, no authorities except the configured authorities, no resumption.
//
// # Duties
//
//   - An implementation of Transport calls the handler without holding a lock that a
//     method of the connection takes.
//   - [Keys] read their files when they are loaded and when [Keys.Reload] is called.
//     With remote.Config.Keys they are reloaded whenever the files change.
package transport

// Reading order: transport, tcp, conn, yield, poller, nonblocking; tls, tlsconn, names, keys,
// pem, revocation.
