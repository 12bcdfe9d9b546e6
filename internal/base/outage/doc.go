// Package outage recognises the errors of databases and networks that say nothing about a request. It imports no driver.
package outage
