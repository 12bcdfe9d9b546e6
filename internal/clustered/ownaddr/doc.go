// Package ownaddr finds the address by which other nodes can reach this one, for a node that
// discovers its cluster through the database.
//
// All nodes reach the database, so the interface that leads to it is normally on a network that
// they share. If the connection to the database doesn't leave the machine, the package accepts only
// an unambiguous answer, because a node with the wrong address would wait for ever.
package ownaddr
