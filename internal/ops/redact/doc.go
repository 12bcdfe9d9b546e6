// Package redact removes credentials from addresses that errors quote.
package redact
