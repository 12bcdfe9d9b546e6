// Package paging reads events page by page, so that a slow consumer holds
// neither a connection nor a transaction of its database.
package paging
