package main

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// page returns the query string for one page of a sorted list, built from the flags -limit and
// -after. more holds additional parameters, as alternating names and values.
func (c *call) page(more ...string) string {
	query := url.Values{"limit": {strconv.Itoa(c.limit)}, "after": {c.after}}
	for i := 0; i < len(more); i += 2 {
		query.Set(more[i], more[i+1])
	}
	return "?" + query.Encode()
}

// addNext adds a line that shows the -after flag for the next page. It adds nothing if the cursor
// next is empty.
func (t *table) addNext(next string) {
	if next != "" {
		t.add("there are more: -after " + quoted(next))
	}
}

func (t *table) addUnasked(nodes []adminapi.NodeError) {
	for _, u := range nodes {
		t.add(u.Node + " was not asked: " + u.Error)
	}
}

func serviceList(c *call, _ []string) error {
	return show(c, "/api/v1/services"+c.page(), func(all adminapi.Services, t *table) {
		t.add("SERVICE", "MESSAGES", "ACTORS", "")
		for _, s := range all.Services {
			name, messages := nameAndType(s.Key)
			first := s.Actors
			if !t.wide {
				first = first[:min(len(first), 3)]
			}
			t.add(name, messages, s.Total, strings.Join(first, " "))
		}
		t.addNext(all.Next)
	})
}

func topicList(c *call, _ []string) error {
	return show(c, "/api/v1/topics"+c.page(), func(all adminapi.Topics, t *table) {
		t.add("TOPIC", "MESSAGES", "SUBSCRIBERS HERE", "OTHER NODES")
		for _, x := range all.Topics {
			name, messages := nameAndType(x.Key)
			t.add(name, messages, x.Total, strings.Join(x.Nodes, " "))
		}
		t.addNext(all.Next)
	})
}

func topicPublish(c *call, args []string) error {
	return change(c, http.MethodPut, "/api/v1/topics/"+url.PathEscape(args[0]), messageForm(args[1:]))
}

// nameAndType splits the key of a service or topic into its name and its message type. It splits at
// the last space, because names may contain spaces, and most types don't.
func nameAndType(key string) (name, messages string) {
	key = strings.ReplaceAll(key, "interface {}", "any")
	at := strings.LastIndexByte(key, ' ')
	return key[:max(at, 0)], key[at+1:]
}
