package main

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// seconds formats s seconds as a duration, rounded to milliseconds. It returns "" for 0.
func seconds(s float64) string {
	if s == 0 {
		return ""
	}
	return time.Duration(s * float64(time.Second)).Round(time.Millisecond).String()
}

func yes(b bool) string {
	if b {
		return "yes"
	}
	return ""
}

func actorList(c *call, _ []string) error {
	query := url.Values{"sort": {c.sort}, "under": {c.actorPath(c.under)}, "limit": {strconv.Itoa(c.limit)}}
	return show(c, "/api/v1/actors?"+query.Encode(), func(all adminapi.Actors, t *table) {
		t.add("WAITING", "OLDEST", "BUSY", "PROCESSED", "RESTARTS", "ACTOR")
		for _, a := range all.Actors {
			t.add(a.Waiting, seconds(a.OldestSeconds), yes(a.Busy), a.Processed, a.Restarts, a.Path)
			t.name(a.Path)
		}
	})
}

func actorTree(c *call, _ []string) error {
	query := url.Values{
		"under": {c.actorPath(c.under)}, "depth": {strconv.Itoa(c.depth)},
		"limit": {strconv.Itoa(c.limit)}, "offset": {strconv.Itoa(c.offset)},
	}
	return show(c, "/api/v1/actors?"+query.Encode(), func(all adminapi.Actors, t *table) {
		t.add("ACTOR", "WAITING", "BUSY", "PROCESSED", "RESTARTS")
		for _, a := range all.Actors {
			name := a.Path[strings.LastIndexByte(a.Path, '/')+1:]
			t.add(strings.Repeat("  ", a.Depth)+name, a.Waiting, yes(a.Busy), a.Processed, a.Restarts)
			t.name(a.Path)
		}
		if all.Next > 0 {
			t.add(fmt.Sprintf("%d more: -offset %d", all.Total-all.Next, all.Next))
		}
	})
}

// actorPath extracts an actor's path from a name given on the command line. It also accepts the
// full names that other commands print, such as troupe://shop@10.0.0.2:2551/user/mail#7. For such a
// name it sets c.member, so that the request is directed to the actor's node.
func (c *call) actorPath(name string) string {
	name = adminapi.Unquote(name)
	if _, rest, ok := strings.Cut(name, "://"); ok {
		node, path, _ := strings.Cut(rest, "/")
		if _, addr, ok := strings.Cut(node, "@"); ok {
			addr, _, _ = strings.Cut(addr, "#")
			c.member = cmp.Or(addr, c.member)
		}
		name = "/" + path
	}
	name, _, _ = strings.Cut(name, "#")
	if name != "" && name[0] != '/' {
		name = "/" + name
	}
	return name
}

// entityRef returns the path of the ref to an entity.
func entityRef(typ, id string) string { return "/sharding/" + typ + "/" + url.PathEscape(id) }

// oneActor is like actorPath, but also accepts an entity's name in the form type/id that error
// messages use, such as trip/42.
func (c *call) oneActor(name string) string {
	name = adminapi.Unquote(name)
	root := name[:max(0, strings.IndexAny(name, "/ "))]
	typ, id, ok := adminapi.ParseEntityName(name)
	if ok && typ == root && !slices.Contains([]string{"user", "system", "sharding", "temp", "singleton-proxy", "sharding-in"}, root) {
		return entityRef(typ, id)
	}
	return c.actorPath(name)
}

// escaped escapes each segment of an actor's path for use in a URL, and drops the leading slash.
func escaped(path string) string {
	names := strings.Split(strings.TrimPrefix(path, "/"), "/")
	for i := range names {
		names[i] = url.PathEscape(names[i])
	}
	return strings.Join(names, "/")
}

func actorShow(c *call, args []string) error {
	path := c.oneActor(args[0])
	typ, id, isEntity := adminapi.ParseEntityName(path)
	err := show(c, "/api/v1/actors/"+escaped(path), func(a adminapi.Inspection, t *table) {
		t.add("path", a.Path)
		t.add("type", a.Type)
		t.add("waiting", a.Waiting)
		if a.OldestSeconds > 0 {
			t.add("oldest", seconds(a.OldestSeconds))
		}
		t.add("processed", a.Processed)
		t.add("restarts", a.Restarts)
		t.add("stashed", a.Stashed)
		t.add("timers", a.Timers)
		t.add("watching", a.Watching)
		t.add("watchers", a.Watchers)
		if a.State != nil {
			t.add("state", string(a.State))
		}
		if a.StateError != "" {
			t.add("state", "unknown: "+a.StateError)
		}
		if isEntity && a.State == nil {
			t.add("stored state", "see "+entityCommand(typ, id))
		}
	})
	if isEntity && isNotFound(err) {
		return fmt.Errorf("%w; for an entity that has moved or doesn't run, see %s", err, entityCommand(typ, id))
	}
	return err
}

func actorStop(c *call, args []string) error {
	if !c.yes {
		return usage("%s would stop, with its descendants, and its queued messages would be lost. If you mean it, add -yes", args[0])
	}
	return change(c, http.MethodPut, "/api/v1/actors/"+escaped(c.oneActor(args[0])), url.Values{"operation": {"Stop"}})
}

func actorAsk(c *call, args []string) error {
	return c.askActor("/api/v1/asks/"+escaped(c.oneActor(args[0])), args[1:])
}
