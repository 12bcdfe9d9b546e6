package redact

import "regexp"

// credentials matches an optional scheme and everything up to the last @. It is that greedy because
// the password in a malformed URL may contain any character.
var credentials = regexp.MustCompile(`(?s)^(\s*https?://)?.*@`)

// Address returns the address of an HTTP server with its user and password replaced by "***". The
// address may be malformed.
func Address(address string) string { return credentials.ReplaceAllString(address, "${1}***@") }

// Ambiguous reports whether the password in address contains an unescaped "/", "?" or "#". A URL
// parser would mistake parts of that password for the host or path, which then appear in errors.
func Ambiguous(address string) bool { return ambiguous.MatchString(address) }

var ambiguous = regexp.MustCompile(`(?s)^\w+://[^/?#]*:[^/?#]*[/?#].*@`)
