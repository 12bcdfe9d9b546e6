// Package troupetest runs the setup function of a service in tests: on one node in memory, or on
// several nodes in the simulator.
//
// # Guarantees
//
//   - No port is opened, and neither flags nor the environment are read. Events, reminders and the
//     progress of projections are in memory, and survive the restart of a node.
//   - A setup function that passes its own listener to troupe.Node.ServeConns runs in both kits.
//     [Start] can serve the listener; [Simulate] closes it.
//   - As in production, setup runs before the node joins.
//   - On one node, a message that couldn't go to another node fails the test.
//
// # Duties
//
// In the simulator, the service must follow the duties of package simtest. The SQL database of
// [Config].Driver is real: it has neither latency nor faults there, and code must not wait for an actor
// while it has a transaction open.
//
// # Tour
//
// [Start] runs one node, also inside synctest.Test. [Simulate] runs a service in a simtest.World.
// [Request] sends an HTTP request without a connection, and [Node.Events] reads server-sent events in
// the same way. For a real client, pass the node's Handler to httptest.NewServer.
package troupetest

// # Design
//
// Start and Simulate both open a cluster without joining it, run the setup function through
// troupe.Attach, and only then join, which is the order used in production. They differ in the
// dependencies that they supply: Start uses memnet and in-memory stores, and Simulate uses the
// network and database of a simtest.World. The stores outlive the nodes. Both therefore remember
// the previous cluster's stamp and give a new cluster a later one, so that its writes aren't fenced
// by stored epochs.
//
// Start reading with node.go, then simulation.go.
