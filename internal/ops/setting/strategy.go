package setting

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// strategy is the value of one of Troupe's downing strategies.
type strategy struct {
	name   string
	fields map[string]string // normalized; those with a zero value are left out
}

func (s strategy) equal(o strategy) bool { return s.name == o.name && maps.Equal(s.fields, o.fields) }

// parseStrategy parses a text such as "static-quorum(3 role=db stable-after=7s unstable-for=0s)".
// It returns false for the strategy of an application, of which only the text is known.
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

// normalize returns the one text of a field's value, "" for the zero value.
func normalize(key, value string) string {
	if unquoted, err := strconv.Unquote(value); err == nil && value[0] == '"' {
		value = unquoted
	}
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

// normalizeUnstableFor gives one text to all negative times, which mean never, and leaves out a
// time that equals the default of three quarters of stable-after.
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
