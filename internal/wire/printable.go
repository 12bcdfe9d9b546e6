package wire

import (
	"strconv"
	"strings"
)

// maxPrintable is how many bytes of a received string get into a log.
const maxPrintable = 128

// Printable cuts and escapes text that came from another machine, for logs and errors: an
// attacker may have written it.
func Printable(s string) string {
	more := ""
	if len(s) > maxPrintable {
		s, more = s[:maxPrintable], "…"
	}
	q := strconv.Quote(s)
	return strings.ReplaceAll(q[1:len(q)-1], `\"`, `"`) + more
}
