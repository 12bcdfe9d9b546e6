package setting

import (
	"errors"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// Trim removes the white space, line breaks and byte order marks that editors and shells leave
// around a value. An environment variable or a flag has such a mark if it was set from a file.
func Trim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || r == '\uFEFF' })
}

// Unquote removes a pair of quotes around a value, and reports whether there was one.
func Unquote(s string) (string, bool) {
	if len(s) < 2 || s[0] != s[len(s)-1] || s[0] != '"' && s[0] != '\'' {
		return s, false
	}
	if inner, err := strconv.Unquote(s); err == nil && s[0] == '"' {
		return inner, true
	}
	if inner := s[1 : len(s)-1]; !strings.Contains(inner, s[:1]) {
		return inner, true
	}
	return s, false
}

// ParseBool parses 1, 0 and the Booleans of YAML 1.1, such as "yes" and "off", ignoring case.
func ParseBool(s string) (bool, error) {
	switch strings.ToLower(Trim(s)) {
	case "true", "yes", "y", "on", "1":
		return true, nil
	case "false", "no", "n", "off", "0":
		return false, nil
	}
	return false, errors.New("want true or false")
}

// Bracketed reports whether s is a list in square brackets, as opposed to an IPv6 address such as
// [::1].
func Bracketed(s string) bool {
	if !strings.HasPrefix(s, "[") || !strings.HasSuffix(s, "]") {
		return false
	}
	first, _, _ := strings.Cut(s[1:], "]")
	ip, err := netip.ParseAddr(first)
	return err != nil || !ip.Is6()
}

var listItem = regexp.MustCompile(`[ \t]*(?:"(?:[^"\\]|\\.)*"|'[^']*')[^,\n]*|[^,\n]+`)

// SplitList splits s into items at commas and line breaks. The list may be enclosed in square
// brackets. Quoted items keep their quotes, and empty items are omitted.
func SplitList(s string) (items []string) {
	s = Trim(s)
	if Bracketed(s) {
		s = s[1 : len(s)-1]
	}
	for _, item := range listItem.FindAllString(s, -1) {
		item = Trim(item)
		if item != "" {
			items = append(items, item)
		}
	}
	return items
}

var nodeURL = regexp.MustCompile(`^(?i:troupe|akka|pekko)://(?:[^@/]*@)?([^/#]+)(?:#\w+)?/?$`)

// Address extracts host:port from a node URL such as troupe://shop@10.0.0.1:2551. Any other string
// is only trimmed.
func Address(s string) string {
	s = Trim(s)
	if parts := nodeURL.FindStringSubmatch(s); parts != nil {
		return parts[1]
	}
	return s
}

// Addresses splits s as [SplitList] does, and also at spaces and semicolons, and applies [Address]
// to each item.
func Addresses(s string) (all []string) {
	for _, item := range SplitList(s) {
		item, _ = Unquote(item)
		for addr := range strings.FieldsFuncSeq(item, func(r rune) bool { return unicode.IsSpace(r) || r == ';' || r == ',' }) {
			all = append(all, Address(addr))
		}
	}
	return all
}

// BoolFlag is a Boolean [flag.Value] that accepts the spellings of both [ParseBool] and package
// flag.
type BoolFlag bool

// Set implements [flag.Value].
func (f *BoolFlag) Set(s string) error {
	b, err := strconv.ParseBool(s)
	if err != nil {
		b, err = ParseBool(s)
	}
	*f = BoolFlag(b)
	return err
}

// Get implements [flag.Getter].
func (f *BoolFlag) Get() any { return bool(*f) }

// IsBoolFlag allows the flag to be given without a value.
func (f *BoolFlag) IsBoolFlag() bool { return true }

// String implements [flag.Value].
func (f *BoolFlag) String() string { return strconv.FormatBool(bool(*f)) }
