package setting

import (
	"strconv"
	"strings"
	"unicode"
)

// The keys of the downing strategy: when a node joins, and in the cluster's own declaration.
const (
	JoinDowning     = "cluster.downing"
	DeclaredDowning = "Downing"
)

// Same reports whether two texts of the setting with that key stand for one value.
func Same(key, a, b string) bool {
	if a == b || key != JoinDowning && key != DeclaredDowning {
		return a == b
	}
	x, okX := parseStrategy(a)
	y, okY := parseStrategy(b)
	return okX && okY && x.equal(y)
}

const valueSuffix = " (value)"

// ValueKey returns the key under which a declaration carries the normalized value of the setting
// with that key. Two nodes that both declare the normalized value compare it in place of the text.
// Release 0.2 ignores keys that it doesn't declare itself.
func ValueKey(key string) string { return key + valueSuffix }

// KeyOfValue is the inverse of [ValueKey]. It returns false for other keys.
func KeyOfValue(valueKey string) (key string, ok bool) {
	return strings.CutSuffix(valueKey, valueSuffix)
}

// Show returns a text for a message, such that different texts look different. Quotes come out
// escaped in a log line, so only a text that needs them gets them.
func Show(text string) string {
	if text == "" || text != strings.TrimSpace(text) || text[0] == '"' || strings.ContainsFunc(text, invisible) {
		return strconv.Quote(text)
	}
	return text
}

func invisible(r rune) bool { return !strconv.IsPrint(r) || r == unicode.ReplacementChar }
