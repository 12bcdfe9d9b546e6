package setting

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// strategy is the parsed description of a built-in downing strategy.
type strategy struct {
	name   string
	fields map[string]string // the strategy's normalized non-zero parameters, by name
}

func (s strategy) equal(o strategy) bool { return s.name == o.name && maps.Equal(s.fields, o.fields) }

// parseStrategy parses the description of a built-in downing strategy, such as "static-quorum(3
// role=db stable-after=7s unstable-for=0s)". It returns false for any other text, such as the
// description of an application's own strategy.
func parseStrategy(text string) (strategy, bool) {
	name, list, _ := strings.Cut(text, "(")
	list, closed := strings.CutSuffix(list, ")")
	known := []string{"keep-majority", "static-quorum", "keep-oldest", "lease-majority", "down-all", "off"}
	if !slices.Contains(known, name) || !closed && text != name {
		return strategy{}, false
	}
	s := strategy{name: name, fields: map[string]string{}}
	for field := range strings.FieldsSeq(list) {
		key, value, named := strings.Cut(field, "=")
		if !named {
			key, value = "size", field
		}
		if _, twice := s.fields[key]; twice || !named && name != "static-quorum" {
			return strategy{}, false
		}
		s.fields[key] = normalize(key, value)
	}
	s.normalizeUnstableFor()
	maps.DeleteFunc(s.fields, func(_, value string) bool { return value == "" })
	return s, true
}

// normalize returns the canonical spelling of value for the strategy parameter key, or "" for a
// zero value.
func normalize(key, value string) string {
	d, err := time.ParseDuration(value)
	switch {
	case key == "role":
		return value
	case value == "false" || err == nil && d == 0: // "0" is a duration too
		return ""
	case err == nil:
		return d.String()
	}
	return value
}

// normalizeUnstableFor normalizes the parameter unstable-for. Any negative duration becomes
// "never", and the parameter is removed if it equals its default, three quarters of stable-after.
func (s strategy) normalizeUnstableFor() {
	const key = "unstable-for"
	unstable, err := time.ParseDuration(s.fields[key])
	if err != nil {
		return
	}
	if unstable < 0 {
		s.fields[key] = "never"
	} else if stable, err := time.ParseDuration(s.fields["stable-after"]); err == nil && unstable == stable*3/4 {
		delete(s.fields, key)
	}
}
