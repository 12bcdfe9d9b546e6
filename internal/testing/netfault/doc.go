// Package netfault is a fault-injecting proxy for real TCP connections. The proxy delays, splits,
// throttles, corrupts, holds or drops bytes, separately for each direction, and breaks connections
// in the ways networks do. The proxy doesn't inspect the contents.
//
// Without [Faults] every byte arrives, in order. When a fault ends, connections continue as before,
// except that dropped and corrupted bytes stay lost. [Proxy.Close] waits for all goroutines of the
// proxy.
//
// Start the proxy with the address of a listener, and let dialers connect to the proxy. A node
// listens on one address and advertises the proxy's address.
//
//	p, err := netfault.Start("127.0.0.1:0", target)
//	p.Set(netfault.Faults{Out: netfault.Direction{Latency: 40 * time.Millisecond, Slice: 1}})
//	p.Set(netfault.Faults{Back: netfault.Direction{Hold: true}}) // one-way partition
//	p.Reset()                                                    // all connections break
//
// Use the simulator (package simtest) to test protocols, and this package for the few tests
// that need real sockets. Package multinode puts proxies between real processes.
package netfault
