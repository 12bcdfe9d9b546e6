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
	// secretName matches the names of keys and variables that probably hold secrets.
	secretName = regexp.MustCompile(`(?i)(token|secrets?|passw(or)?d|pass|credentials?|api_?key)$`)

	pemBlock    = regexp.MustCompile(`(?s)-----BEGIN .*`)
	urlPassword = regexp.MustCompile(`(://[^\s:/@]*:)\S*@`)
	dsnPassword = regexp.MustCompile(`(?i)\b(password=)('[^']*'|[^\s&"]+)`)
)

// redactor removes secrets from error messages, including those of other packages, which quote the
// values that they reject. It also hides the values of variables that the file refers to, because
// any of them may be a secret that was used for the wrong key.
type redactor struct {
	replacements map[string]string
}

// Minimum lengths of the secrets and variable values that are redacted. Shorter strings are too
// likely to be ordinary words of a message.
const (
	minSecret   = 4
	minVariable = 8
	// minPrefix is the number of leading bytes by which a secret is recognised in a message that
	// has truncated it.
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

// addVariable makes redact replace value, and each list item in value, with "${name}". Short values
// and IP addresses stay visible, unless name suggests a secret.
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

// redactPatterns removes the secrets that can be recognised by their syntax: PEM blocks, and
// passwords in URLs and connection strings.
func redactPatterns(s string) string {
	s = pemBlock.ReplaceAllString(s, hiddenText)
	s = urlPassword.ReplaceAllString(s, "${1}"+hiddenText+"@")
	return dsnPassword.ReplaceAllString(s, "${1}"+hiddenText)
}
