// Package tlslayer switches an open connection of any transport to TLS 1.3.
//
// A [Layer] is a transport.Handler that sits between a connection and its real handler. It passes
// bytes through unchanged until one end calls [Layer.Accept] and the other [Layer.Connect]. The
// connection itself isn't wrapped, so it keeps its optional interfaces, such as lifelines.
//
// # Guarantees
//
//   - After the switch, the handler receives only bytes that TLS has authenticated.
//   - The handler's Closed receives io.EOF only if the connection below ended between two records,
//     without an alert. A lifeline therefore proves the same with and without the layer.
//   - The layer does its work inside the calls of the transport, and its records have the same
//     sizes in every run. A simulation stays repeatable, although the keys are random.
//
// # Duties
//
// TLS authenticates neither end here. Before it trusts the connection, the caller must verify that
// the other end knows a secret and has the same [Layer.Binding]. A relay that ends TLS has two
// sessions, whose bindings differ.
package tlslayer
