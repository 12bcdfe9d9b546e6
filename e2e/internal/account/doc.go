// Package account provides the service that the drills put under load. [Account] is the entity of
// the drills that check which writes were stored. [Open] and [Start] start the nodes of the drills
// whose test process is itself a member of the cluster.
package account
