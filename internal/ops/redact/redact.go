package redact

import "regexp"

// credentials matches an optional scheme, and all up to the last @. In a malformed URL, a password may contain any character.
var credentials = regexp.MustCompile(`(?s)^(\s*https?://)?.*@`)

// Address returns an address of an HTTP server without its user and password. The address may be malformed.
func Address(address string) string { return credentials.ReplaceAllString(address, "${1}***@") }

// Ambiguous reports whether a parser would take a part of the address's password for the host or the path, which errors show.
func Ambiguous(address string) bool { return ambiguous.MatchString(address) }

var ambiguous = regexp.MustCompile(`(?s)^\w+://[^/?#]*:[^/?#]*[/?#].*@`)
