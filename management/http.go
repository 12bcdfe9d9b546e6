package management

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/jsonrules"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/ops/inspection"
)

// Default and maximum number of items in a paginated response.
const (
	pageSize = 100
	maxPage  = 1000
)

func intParam(q url.Values, name string, otherwise, least, most int) (int, error) {
	if !q.Has(name) {
		return otherwise, nil
	}
	n, err := strconv.Atoi(q.Get(name))
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("%s is %.20q: want a number from %d to %d", name, q.Get(name), least, most)
	}
	return n, nil
}

// eventParam parses the query parameter name as an event's sequence number. It returns 0 if the
// parameter is absent.
func eventParam(q url.Values, name string) (uint64, error) {
	if !q.Has(name) {
		return 0, nil
	}
	seq, err := strconv.ParseUint(q.Get(name), 10, 63)
	if err != nil || seq == 0 {
		return 0, fmt.Errorf("%s is %.20q: want the number of an event, from 1 on", name, q.Get(name))
	}
	return seq, nil
}

const pathRestKey = "rest"

// pathRest returns the unescaped part of r's path that follows the prefix of its route.
func pathRest(r *http.Request) string { return r.PathValue(pathRestKey) }

// auditedForm encodes the parameters of r for the audit log. It omits the content of actor
// messages, and truncates the result to maxAuditedForm bytes.
func auditedForm(r *http.Request) string {
	_ = r.ParseForm() // a request from another node has a query that isn't parsed yet
	form := maps.Clone(r.Form)
	form.Del("message")
	text := form.Encode()
	return text[:min(len(text), maxAuditedForm)]
}

// maxAuditedForm is the maximum size of a request's parameters in the audit log, in bytes.
const maxAuditedForm = 500

// writeError writes an error response with the given status and text. Paths below /api/ use
// application/problem+json; the others use Akka Management's format.
func writeError(w http.ResponseWriter, r *http.Request, status int, text string) {
	if strings.HasPrefix(r.URL.Path, "/api/") {
		writeJSONAs(w, "application/problem+json", status, adminapi.Problem{Title: http.StatusText(status), Status: status, Detail: text})
		return
	}
	writeJSON(w, status, adminapi.Message{Message: text})
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	writeJSONAs(w, "application/json", status, body)
}

func writeJSONAs(w http.ResponseWriter, kind string, status int, body any) {
	w.Header().Set("Content-Type", kind)
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// maxState is the maximum size of the JSON for one state or other application value in a response,
// in bytes.
const maxState = 1 << 20

// encodeValue is like [encodeState], but first applies the Inspect method of v itself.
func encodeValue(v any) (json.RawMessage, error) {
	shown, err := inspection.ApplyAll(v)
	if err != nil {
		return nil, err
	}
	return encodeState(shown)
}

// encodeState encodes the application value v as JSON. It returns an error if a marshaler fails or
// panics, or if the result exceeds maxState bytes. If a part of v may have an Inspect method, it returns
// the result of [render] instead.
func encodeState(v any) (text json.RawMessage, err error) {
	defer contain.Panic(func(p *actor.PanicError) { text, err = nil, fmt.Errorf("as JSON: panic: %v", p.Value) })
	if inspection.MayBeInParts(v) {
		text, _ = render(v, maxState)
		return text, nil
	}
	text, err = json.Marshal(jsonrules.PointerTo(v)) // otherwise a MarshalJSON with a pointer receiver would be skipped
	switch {
	case err != nil:
		return nil, fmt.Errorf("as JSON: %w", err)
	case len(text) > maxState:
		return nil, fmt.Errorf("as JSON it has %d bytes, which is more than %d", len(text), maxState)
	}
	return text, nil
}

func isWrite(r *http.Request) bool { return r.Method != http.MethodGet && r.Method != http.MethodHead }
