package setting

import (
	"strconv"
	"strings"
	"unicode"
)

// The keys under which nodes compare their downing strategies. JoinDowning is used in a join
// request, and DeclaredDowning in the settings that members declare to each other.
const (
	JoinDowning     = "cluster.downing"
	DeclaredDowning = "Downing"
)

// Same reports whether the texts a and b mean the same value of the setting with the given key.
// Downing strategies are parsed for the comparison; all other settings must match exactly.
func Same(key, a, b string) bool {
	if a == b || key != JoinDowning && key != DeclaredDowning {
		return a == b
	}
	x, okX := parseStrategy(a)
	y, okY := parseStrategy(b)
	return okX && okY && x.equal(y)
}

const valueSuffix = " (value)"

// ValueKey returns the additional key under which a node declares the normalized value of the
// setting key. If two nodes both declare the normalized value, they compare that instead of the
// original text.
func ValueKey(key string) string { return key + valueSuffix }

// KeyOfValue is the inverse of [ValueKey]. It returns false for other keys.
func KeyOfValue(valueKey string) (key string, ok bool) {
	return strings.CutSuffix(valueKey, valueSuffix)
}

// Show formats the value of a setting for an error or log message. It adds quotes only if text
// would otherwise be misread, for example if it is empty or has invisible characters, because
// quotes appear escaped in log lines.
func Show(text string) string {
	if text == "" || text != strings.TrimSpace(text) || text[0] == '"' || strings.ContainsFunc(text, invisible) {
		return strconv.Quote(text)
	}
	return text
}

func invisible(r rune) bool { return !strconv.IsPrint(r) || r == unicode.ReplacementChar }
