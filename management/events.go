package management

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/adminapi"
)

// groups are names that stand for several types of events.
var groups = map[string][]string{
	"MemberEvent": {"MemberJoined", "MemberWeaklyUp", "MemberUp", "MemberLeft", "MemberExited", "MemberDowned", "MemberRemoved",
		"MemberPreparingForShutdown", "MemberReadyForShutdown"},
	"ReachabilityEvent": {"UnreachableMember", "ReachableMember"},
}

// eventsHandler streams the events of the cluster.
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
	texts := make(chan string, eventsBufferMax)
	go func() {
		defer close(texts)
		for e := range h.cl.Events(ctx) {
			select {
			case texts <- formatEvent(eventOf(h.cl, e), types):
			default:
				return
			}
		}
	}()
	first, ok := <-texts // the present state: from now on, the client misses nothing
	if !ok {
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	stream(ctx, w, ": listening\n\n"+first, texts)
}

// formatEvent returns the event as it is sent, or nothing if its type isn't among types.
func formatEvent(e adminapi.Event, types []string) string {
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
