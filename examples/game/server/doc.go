// Package server contains the example game: its rooms, its players' sessions, and the workers that
// move the monsters. Every node calls [Setup], and its roles decide which of them it hosts.
//
// Start reading with setup.go, then room.go and session.go.
package server
