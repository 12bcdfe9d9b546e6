package simtest

import (
	"encoding/json"
	"fmt"
	"net/url"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
)

// frequent lists the type name prefixes of routine protocol messages, such as heartbeats. They are
// omitted from the timeline unless the failure names something to filter by.
var frequent = []string{"cluster.heartbeat", "cluster.confirm", "cluster.beatDue", "cluster.reapDue", "cluster.tick", "gossip.Digest", "gossip.Seen",
	"gossip.Gossip", "gossip.Delta", "gossip.Recent", "singleton.tick", "sharding.tick", "cluster.viewChanged", "cluster.Change"}

// delivers adds the message s, which is about to be delivered in p, to the failure report's
// timeline. It omits Troupe's internal messages that don't mention the subject of the failure or,
// if there is no subject, routine ones such as heartbeats.
func (p *process) delivers(s access.Sending) {
	typ := reflect.TypeOf(s.Message)
	for typ != nil && typ.Kind() == reflect.Pointer && typ.Name() == "" { // a named pointer type may point to itself
		typ = typ.Elem()
	}
	if typ == nil || p.dead {
		return
	}
	to := "an asker" // printing an ask's ref would register a temporary name
	if !s.Answer {
		to = locate(s.To).Path
	}
	if pkg := typ.PkgPath(); !library(pkg) || strings.Contains(pkg, "/persistence/reminder") && typ.Name() == "Delivery" {
		e := entry{topic: topicMessage, column: p.node.name}
		e.id = entityAt(to)
		if e.id != "" {
			to = e.id
		}
		e.text = to + " receives " + describe(s.Message)
		p.w.record(e)
		return
	}
	about := p.w.chronicle.about
	if len(about) == 0 && slices.ContainsFunc(frequent, func(f string) bool { return strings.HasPrefix(typ.String(), f) }) {
		return
	}
	text := fmt.Sprintf("%s receives %s.%s", to, path.Base(typ.PkgPath()), describe(s.Message))
	if !s.Ask && !s.From.IsZero() {
		from := locate(s.From)
		text += " from " + from.Addr + from.Path
	}
	if len(about) == 0 || mentionsAny(text, about) {
		p.w.record(entry{topic: topicProtocol, column: p.node.name, text: text})
	}
}

// locate returns the location of p without changing the run. The reply ref of a durable message or of
// a feed's record would start a timer when it is asked for its location.
func locate(p actor.PID) actor.Location {
	if step := relay.StepOf(p); step != nil {
		return actor.Location{Path: step.Path()}
	}
	return p.Location()
}

// entityAt returns "type/id" for the path of a sharded entity, and "" for other paths.
func entityAt(actorPath string) string {
	_, rest, _ := strings.Cut(actorPath, "/sharding-")
	parts := strings.Split(rest, "/")
	if len(parts) != 3 || !strings.Contains(parts[1], ":") { // the type, the shard with its epoch, the id
		return ""
	}
	id, err := url.PathUnescape(parts[2])
	if err != nil {
		return ""
	}
	return parts[0] + "/" + id
}

// spawns adds a timeline entry if child is a sharded entity. For a persistent entity, the recovered
// sequence number is added to the entry later, at its claim.
func (p *process) spawns(child actor.PID) {
	if id := entityAt(child.Location().Path); id != "" {
		p.w.disk.diskRecorder.spawned(p, id)
	}
}

// logged adds a JSON log line of p to the failure report's timeline, if its level is warning or
// error.
func (p *process) logged(line []byte) {
	var l struct{ Level, Message, Actor, Error string }
	if json.Unmarshal(line, &l) != nil || l.Level != "warn" && l.Level != "error" {
		return
	}
	e := entry{topic: topicLog, column: p.node.name, id: entityAt(l.Actor)}
	if e.id != "" {
		l.Actor = e.id
	}
	parts := slices.DeleteFunc([]string{"log", l.Actor, l.Message, l.Error}, func(s string) bool { return s == "" })
	e.text = strings.Join(parts, ": ")
	p.w.record(e)
}
