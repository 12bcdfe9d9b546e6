package adminapi

import (
	"net/url"
	"strconv"
	"strings"
)

// Unquote returns a name without the quotes or brackets that an error or a log line has put around it.
func Unquote(name string) string {
	text := strings.TrimRight(strings.TrimSpace(name), ":,;")
	if strings.HasPrefix(text, `\"`) { // the name was quoted twice, as in an error within a log line
		text, _ = strconv.Unquote(`"` + text + `"`)
	}
	if inner, err := strconv.Unquote(text); err == nil && text[0] == '"' {
		return inner
	}
	for _, pair := range []string{`""`, "''", "[]"} {
		if len(text) > 2 && text[0] == pair[0] && text[len(text)-1] == pair[1] {
			return text[1 : len(text)-1]
		}
	}
	return name
}

// ParseEntityName extracts the entity type and id from a name that was copied from an error, a log
// line or a dead letter. ok is false unless the name has one of these formats:
//
//	trip/42                                                   a persistence id, whose id isn't escaped
//	trip 42, trip "42"                                        a type and an id
//	troupe://shop/sharding/trip/42                            a ref
//	troupe://shop@10.0.0.1:2551/system/sharding-trip/3:1.2/42#7   an actor, or a child of that actor
//
// The name may be in quotes or brackets, and a path may omit the system and the address.
func ParseEntityName(name string) (typ, id string, ok bool) {
	name = Unquote(name)
	at := strings.IndexAny(name, "/ ")
	switch {
	case at < 0:
		return "", "", false
	// A path: type names can't contain these characters.
	case at == 0 || strings.ContainsAny(name[:at], ":@"):
		return parseEntityPath(name)
	case name[at] == ' ':
		id = Unquote(name[at+1:])
	default:
		id = name[at+1:]
	}
	return name[:at], id, id != ""
}

func parseEntityPath(name string) (typ, id string, ok bool) {
	name = strings.TrimPrefix(strings.TrimSpace(name), "troupe://")
	name, _, _ = strings.Cut(name[max(0, strings.IndexByte(name, '/')):], "#")
	switch parts := strings.Split(name, "/"); {
	case len(parts) == 4 && parts[1] == "sharding":
		typ, id = parts[2], parts[3]
	case len(parts) >= 5 && parts[1] == "system" && strings.HasPrefix(parts[2], "sharding-"):
		typ, id = strings.TrimPrefix(parts[2], "sharding-"), parts[4]
	}
	id, err := url.PathUnescape(id)
	return typ, id, err == nil && typ != "" && id != ""
}
