package config

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// maxNesting is the maximum depth of nested variable references, as in ${A:-${B}}.
const maxNesting = 16

// expand replaces the ${NAME} references in s with the values of environment variables, as a shell
// does, and registers those values with secrets. Errors don't quote s, which may contain a
// password.
func expand(s string, secrets *redactor) (string, error) {
	var out strings.Builder
	for {
		before, rest, found := strings.Cut(s, "${")
		if !found {
			return out.String() + s, nil
		}
		if literal, escaped := strings.CutSuffix(before, "$"); escaped {
			end := strings.Index(rest, "}") + 1
			out.WriteString(literal + "${" + rest[:end])
			s = rest[end:]
			continue
		}
		end := closingBrace(rest)
		if end < 0 {
			return "", errors.New("${ has no closing brace, or is nested too deeply; write $${ for these characters themselves")
		}
		value, err := resolve(rest[:end], secrets)
		if err != nil {
			return "", err
		}
		out.WriteString(before + value)
		if out.Len() > setting.FileMax {
			return "", errors.New("variables expand to more than 1 MiB")
		}
		s = rest[end+1:]
	}
}

// closingBrace returns the index of the brace that closes a variable reference, where s is the text
// after "${". It returns -1 if the brace is missing or the nesting is too deep.
func closingBrace(s string) int {
	for i, depth := 0, 1; i < len(s) && depth <= maxNesting; i++ {
		if strings.HasPrefix(s[i:], "${") {
			depth++
		} else if s[i] == '}' {
			depth--
			if depth == 0 {
				return i
			}
		}
	}
	return -1
}

// referenceForms match the contents of ${...}, and capture the variable's name, the operator (such
// as ":-") and its argument. The name may contain dashes only if the operator begins with a colon.
var referenceForms = []*regexp.Regexp{regexp.MustCompile(`(?s)^([\w.-]+)(:[-?+])(.*)$`), regexp.MustCompile(`(?s)^([\w.]+)([-?+]|$)(.*)$`)}

// resolve evaluates a variable reference, given as the text between "${" and "}".
func resolve(reference string, secrets *redactor) (string, error) {
	name, operator, argument, err := splitReference(reference)
	if err != nil {
		return "", err
	}
	value, set := os.LookupEnv(name)
	value = trimLine(value)
	secrets.addVariable(name, value)
	if operator == "" || operator[0] == ':' {
		set = value != ""
	}
	operator = strings.TrimPrefix(operator, ":")
	switch {
	case operator == "+" && set, operator == "-" && !set:
		return expand(argument, secrets)
	case operator == "+":
		return "", nil
	case set:
		return value, nil
	case operator == "?":
		return "", fmt.Errorf("the variable %s isn't set: %s", name, cmp.Or(argument, "set it"))
	}
	return "", fmt.Errorf("the variable %s isn't set; ${%s:-x} would be x then", name, name)
}

func splitReference(reference string) (name, operator, argument string, err error) {
	if os.Getenv(reference) != "" {
		return reference, "", "", nil
	}
	for _, form := range referenceForms {
		if parts := form.FindStringSubmatch(reference); parts != nil {
			return parts[1], parts[2], parts[3], nil
		}
	}
	return "", "", "", errors.New("unknown form of ${…}: write ${NAME}, ${NAME:-default} or ${NAME:?message}, or $${ for these characters themselves")
}

// trimLine removes a trailing line break and a leading byte order mark, which an environment
// variable may contain if it was set from a file.
func trimLine(s string) string { return strings.TrimRight(strings.TrimPrefix(s, "\uFEFF"), "\r\n") }

// placeholder matches variable references in syntaxes that this package doesn't expand: $NAME,
// $(NAME), %NAME% and {{...}}.
var placeholder = regexp.MustCompile(`(?:^|[^$])\$\(?[A-Z_][A-Z0-9_]+\b|^%[A-Z_][A-Z0-9_]+%|\{\{.*\}\}`)
