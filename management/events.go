package management

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// groups maps each group name that a client may use in the type filter of the event stream to the
// event types in that group.
var groups = map[string][]string{
	"MemberEvent": {"MemberJoined", "MemberWeaklyUp", "MemberUp", "MemberLeft", "MemberExited", "MemberDowned", "MemberRemoved",
		"MemberPreparingForShutdown", "MemberReadyForShutdown"},
	"ReachabilityEvent":           {"UnreachableMember", "ReachableMember"},
	"DataCenterReachabilityEvent": {"UnreachableDataCenter", "ReachableDataCenter"},
}

type eventsHandler struct {
	cl    *cluster.Cluster
	slots streamSlots
}

// domainEvents streams the events of the cluster until the client disconnects.
func (h eventsHandler) domainEvents(w http.ResponseWriter, r *http.Request) {
	if !h.slots.acquire(w, r) {
		return
	}
	defer h.slots.release()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	types := r.URL.Query()["type"]
	texts := make(chan string, maxEventsBuffer)
	go func() {
		defer close(texts)
		first := true
		for e := range h.cl.Events(ctx) {
			var text strings.Builder
			for _, body := range domainEventsOf(h.cl, e, first) {
				text.WriteString(formatEvent(body, types))
			}
			first = false
			select {
			case texts <- text.String():
			default:
				// The client has fallen too far behind. Close its stream instead of silently
				// skipping events.
				return
			}
		}
	}()
	first, ok := <-texts // wait for the snapshot, which shows that the subscription is active
	if !ok {
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	stream(ctx, w, ": listening\n\n"+first, texts)
}

// formatEvent formats e as a server-sent event. It returns "" if the client's filter, types,
// excludes e.
func formatEvent(e adminapi.DomainEvent, types []string) string {
	if !wanted(e.Type, types) {
		return ""
	}
	body, _ := json.Marshal(e) // this body can always be encoded
	return fmt.Sprintf("event: %s\ndata: %s\n\n", e.Type, body)
}

func wanted(event string, types []string) bool {
	if len(types) == 0 || slices.Contains(types, event) || slices.Contains(types, "ClusterDomainEvent") {
		return true
	}
	return slices.ContainsFunc(types, func(t string) bool { return slices.Contains(groups[t], event) })
}

// domainEventsOf converts the membership event e to the events that are streamed to clients: e
// itself, plus its Akka Management equivalent if that has a different name. If first is set and e
// is a snapshot, it appends the events that lead from an empty cluster to that snapshot.
func domainEventsOf(cl *cluster.Cluster, e membership.Event, first bool) []adminapi.DomainEvent {
	plain := eventOf(cl, e)
	all := []adminapi.DomainEvent{{Type: plain.Type, Role: plain.Role, Text: plain.Text}}
	body := &all[0]
	if m := plain.Member; m != nil {
		uid, _ := strconv.ParseUint(m.NodeUID, 10, 64) // can't fail: memberOf formatted the number
		body.Member = &adminapi.EventMember{
			Member: *m, UniqueAddress: adminapi.UniqueAddress{Address: m.Node, LongUID: uid}, DataCenter: dataCenter(cl.Config().Zone),
		}
	}
	switch e := e.(type) {
	case membership.LeaderChanged, membership.RoleLeaderChanged:
		if plain.Member != nil {
			body.Address = plain.Member.Node
		}
	case membership.MemberRemoved:
		body.PreviousStatus = statusName(e.Before)
	case membership.UnreachableZone:
		all = append(all, adminapi.DomainEvent{Type: "UnreachableDataCenter", Text: plain.Text, DataCenter: dataCenter(e.Zone)})
	case membership.ReachableZone:
		all = append(all, adminapi.DomainEvent{Type: "ReachableDataCenter", Text: plain.Text, DataCenter: dataCenter(e.Zone)})
	case membership.Ended: // prepend, so that Ended remains the last event
		all = slices.Insert(all, 0, adminapi.DomainEvent{Type: "ClusterShuttingDown", Text: plain.Text})
	case membership.Snapshot:
		if first {
			for _, initial := range gossip.Diff(membership.ViewOf(membership.State{}, e.View.Self), e.View) {
				all = append(all, domainEventsOf(cl, initial, false)...)
			}
		}
	}
	return all
}

// dataCenter returns Akka's name for a zone.
func dataCenter(zone string) string { return cmp.Or(zone, "default") }

func eventOf(cl *cluster.Cluster, e membership.Event) adminapi.Event {
	v := reflect.ValueOf(e)
	body := adminapi.Event{Type: v.Type().Name(), Text: e.String()}
	if e, ok := e.(membership.RoleLeaderChanged); ok {
		body.Role = e.Role
	}
	for _, name := range []string{"Member", "Leader"} {
		if v.Kind() != reflect.Struct {
			break
		}
		if x, ok := fieldOf(v, name); ok && x.Addr != "" {
			member := memberOf(cl, x)
			body.Member = &member
		}
	}
	return body
}

func fieldOf(v reflect.Value, name string) (membership.Member, bool) {
	f := v.FieldByName(name)
	if !f.IsValid() {
		return membership.Member{}, false
	}
	x, ok := f.Interface().(membership.Member)
	return x, ok
}
