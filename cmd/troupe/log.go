package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// logShow prints the latest lines of the node's log. With -follow, it streams the log continuously.
func logShow(c *call, args []string) error {
	query := url.Values{"level": {strings.ToUpper(c.level)}}
	if len(args) > 0 {
		query.Set("logger", c.logger(args[0]))
	}
	if c.follow {
		if c.member == "" { // without a member, the stream would include the logs of all members
			self, _, err := read[adminapi.Members](c, "/cluster/members")
			if err != nil {
				return err
			}
			c.member = address(self.SelfNode)
		}
		return c.stream("/api/v1/log/live?"+query.Encode(), c.printLog)
	}
	query.Set("limit", strconv.Itoa(c.limit))
	body, err := c.ask(http.MethodGet, "/api/v1/log?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	return c.printLog(string(body))
}

func (c *call) printLog(data string) error {
	var all adminapi.Log
	if err := json.Unmarshal([]byte(data), &all); err != nil {
		return fmt.Errorf("%s sends a log that this version doesn't understand: %w", c.base, err)
	}
	for _, l := range all.Lines {
		cells := []any{fmt.Sprintf("%-5s", l.Level), l.Message}
		if l.Logger != "" {
			cells = append(cells, "actor="+l.Logger)
		}
		for _, name := range slices.Sorted(maps.Keys(l.Fields)) {
			cells = append(cells, name+"="+string(l.Fields[name]))
		}
		if err := c.printLine(l, l.Time, cells...); err != nil {
			return err
		}
	}
	return nil
}

// logLevel prints the node's log levels if args is empty. Otherwise it sets the level args[0],
// either for the whole node or for the actor at the path args[1] and its descendants.
func logLevel(c *call, args []string) error {
	if len(args) == 0 {
		return show(c, "/api/v1/log-levels", func(all adminapi.LogLevels, t *table) {
			t.add("LEVEL", "ACTORS")
			t.add(all.Level, "all others")
			for _, path := range slices.Sorted(maps.Keys(all.Paths)) {
				t.add(all.Paths[path], path)
			}
		})
	}
	form := url.Values{"level": args[:1]}
	if len(args) > 1 {
		form.Set("logger", c.logger(args[1]))
	}
	level, err := c.ask(http.MethodPut, "/loglevel/troupe", form)
	if err != nil {
		return err
	}
	if c.json {
		return c.printValue(map[string]string{"level": string(level)})
	}
	_, err = fmt.Fprintln(c.out, printable(string(level)))
	return err
}

// logger converts a command-line argument to a logger name for the management API. A logger name is
// an actor's path, or ROOT (as in Akka) for the whole node.
func (c *call) logger(name string) string {
	name = adminapi.Unquote(name)
	if strings.Contains(name, "://") {
		return c.actorPath(name)
	}
	return name
}
