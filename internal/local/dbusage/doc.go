// Package dbusage samples how many connections are in use on the database server behind a node's
// store, so that the doctor can warn before they run out.
package dbusage
