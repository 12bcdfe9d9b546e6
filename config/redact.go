package config

import (
	"cmp"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

const hiddenText = "***"

var (
	// secretName matches the names of keys and variables that have secrets.
	secretName = regexp.MustCompile(`(?i)(token|secrets?|passw(or)?d|pass|credentials?|api_?key)$`)

	pemBlock    = regexp.MustCompile(`(?s)-----BEGIN .*`)
	urlPassword = regexp.MustCompile(`(://[^\s:/@]*:)\S*@`)
	dsnPassword = regexp.MustCompile(`(?i)\b(password=)('[^']*'|[^\s&"]+)`)
)

// redactor removes secrets from messages, also from those of other packages, which quote what they
// refuse. Any variable that a file refers to may be a secret in the wrong place.
type redactor struct {
	replacements map[string]string
}

// Shorter texts are too likely to be ordinary words of a message.
const (
	minSecret   = 4
	minVariable = 8
	// minPrefix is how much of a secret is recognised in a message that cuts it off.
	minPrefix = 16
)

func (r *redactor) add(secret, replacement string) {
	if r.replacements == nil {
		r.replacements = map[string]string{}
	}
	secret = setting.Trim(secret)
	quoted := strconv.Quote(secret)
	for _, form := range []string{secret, quoted[1 : len(quoted)-1]} {
		if len(form) >= minSecret {
			r.replacements[form] = replacement
		}
	}
}

// addVariable has messages name a variable in place of its value, and of the items in its value.
func (r *redactor) addVariable(name, value string) {
	for _, part := range slices.Concat([]string{value}, setting.SplitList(value), setting.Addresses(value)) {
		_, notIP := netip.ParseAddr(part)
		_, notAddress := netip.ParseAddrPort(part)
		if secretName.MatchString(name) || len(part) >= minVariable && notIP != nil && notAddress != nil {
			r.add(part, "${"+name+"}")
		}
	}
}

func (r *redactor) redact(message string) string {
	longestFirst := func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) }
	for _, secret := range slices.SortedFunc(maps.Keys(r.replacements), longestFirst) {
		var out strings.Builder
		for {
			at := strings.Index(message, secret[:min(len(secret), minPrefix)])
			if at < 0 {
				break
			}
			n := 0
			for n < len(secret) && at+n < len(message) && message[at+n] == secret[n] {
				n++
			}
			out.WriteString(message[:at] + r.replacements[secret])
			message = message[at+n:]
		}
		message = out.String() + message
	}
	return redactPatterns(message)
}

// redactPatterns removes the secrets that their form gives away: keys in PEM, and passwords in URLs.
func redactPatterns(s string) string {
	s = pemBlock.ReplaceAllString(s, hiddenText)
	s = urlPassword.ReplaceAllString(s, "${1}"+hiddenText+"@")
	return dsnPassword.ReplaceAllString(s, "${1}"+hiddenText)
}
