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
