// Package dbusage tells the doctor how many connections the server of a node's store has left.
package dbusage
