package wire

import (
	"strconv"
	"strings"
)

// maxPrintable is the maximum number of bytes of a received string that are logged.
const maxPrintable = 128

// Printable truncates and escapes s for use in logs and errors. Use it for text from another
// machine, which an attacker may have written.
func Printable(s string) string {
	more := ""
	if len(s) > maxPrintable {
		s, more = s[:maxPrintable], "…"
	}
	q := strconv.Quote(s)
	return strings.ReplaceAll(q[1:len(q)-1], `\"`, `"`) + more
}

// Limits of [Excerpt], in bytes. No valid id of an entity or a journal is longer than excerptWhole.
const (
	excerptWhole = 256
	excerptStart = 64
)

// Excerpt quotes s for an error or a log, like the verb %q. Of a long s, it returns only the start
// and the length. Use it for an id, a name or a key whose length hasn't been checked: an error must
// stay short, because a log that cuts long lines would lose the cause that follows.
func Excerpt(s string) string {
	if len(s) <= excerptWhole {
		return strconv.Quote(s)
	}
	return strconv.Quote(s[:excerptStart]) + "… (" + strconv.Itoa(len(s)) + " bytes)"
}
