// Package outage recognises errors that are caused by an unavailable database or network, rather
// than by the request that failed. It imports no database driver.
package outage
