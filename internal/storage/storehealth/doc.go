// Package storehealth collects what a node's stores report about themselves and their databases.
// The node registers its stores when it starts, and package management reads the results.
//
//   - [WatchSettings] periodically asks the stores whether their databases have dangerous settings.
//     It logs each new finding, and keeps the current [Findings] for the doctor.
//   - [SampleConnections] measures how many connections are in use on the database server, so that
//     the doctor can warn before they run out.
//   - [CollectStats] reads the statistics that the node exports as metrics.
package storehealth
