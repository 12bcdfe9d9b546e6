package httpapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/troupe-go/troupe"
)

// securityName is the name of the document's security scheme for Config.AuthScheme.
const securityName = "authorization"

// beginDocument creates the OpenAPI document with the parts that all routes share.
func (s *service) beginDocument() {
	named := huma.NewMapRegistry(schemaPrefix, huma.DefaultSchemaNamer)
	s.requests = newSchemas(named, true)
	s.responses = newSchemas(named, false)
	s.document = &huma.OpenAPI{
		OpenAPI: "3.1.0", Info: &huma.Info{Title: s.cfg.Title, Version: s.cfg.Version},
		Components: &huma.Components{Schemas: named, Responses: map[string]*huma.Response{}},
	}
	if s.cfg.AuthScheme != "" {
		s.document.Components.SecuritySchemes = map[string]*huma.SecurityScheme{
			securityName: {Type: "http", Scheme: strings.ToLower(s.cfg.AuthScheme)},
		}
	}
	s.describeProblems()
}

// describeProblems adds a response for each error status to the document. Every route lists them
// all, because its types don't reveal which errors its target and its options can return.
func (s *service) describeProblems() {
	causes := map[int][]string{
		http.StatusBadRequest:            {"the JSON is malformed, or the id or the idempotency key is invalid"},
		http.StatusNotFound:              {ErrNotFound.Error()},
		http.StatusConflict:              {"the request conflicts with an earlier one", "an earlier attempt has succeeded (the outcome is then done)"},
		http.StatusRequestEntityTooLarge: {"the request is too large"},
		http.StatusUnprocessableEntity:   {"a field is unknown, missing or invalid"},
		http.StatusInternalServerError:   {"internal error"},
		http.StatusServiceUnavailable:    {"the service is overloaded or unavailable at the moment"},
	}
	for err, status := range s.cfg.Statuses { //det:ok the texts are sorted below
		causes[status] = append(causes[status], err.Error())
	}
	problem := s.responses.Schema(reflect.TypeFor[Problem](), true, "")
	for status, texts := range causes { //det:ok it fills a map
		slices.Sort(texts)
		response := &huma.Response{
			Description: "Possible causes: " + strings.Join(slices.Compact(texts), "; ") + ".",
			Content:     map[string]*huma.MediaType{problemMedia: {Schema: problem}},
			Headers:     map[string]*huma.Param{outcomeHeader: {Description: "The outcome, as in the body.", Schema: &huma.Schema{Type: huma.TypeString}}},
		}
		if status == http.StatusServiceUnavailable {
			response.Headers["Retry-After"] = &huma.Param{Description: "Seconds to wait before a retry.", Schema: &huma.Schema{Type: huma.TypeInteger}}
		}
		s.document.Components.Responses[strconv.Itoa(status)] = response
	}
}

// describe adds the route to the document.
func (rt *route) describe() error {
	s := rt.service
	op := &huma.Operation{
		Method: rt.pattern.method, Path: rt.pattern.path, OperationID: cmp.Or(rt.name, rt.pattern.operationID()), Summary: rt.summary,
		Parameters: rt.describeParameters(), Responses: map[string]*huma.Response{strconv.Itoa(rt.status): rt.describeSuccess()},
	}
	for status := range s.document.Components.Responses { //det:ok it fills a map
		op.Responses[status] = &huma.Response{Ref: "#/components/responses/" + status}
	}
	if rt.until != nil {
		op.Responses["204"] = &huma.Response{Description: "The stream has ended: the header Last-Event-ID names the event end."}
	}
	if b := rt.input.body; len(b.fields) > 0 {
		ref := &huma.Schema{Ref: schemaPrefix + s.requests.add(rt.input.typ, "Body", b.schema)}
		op.RequestBody = &huma.RequestBody{Required: len(b.schema.Required) > 0, Content: map[string]*huma.MediaType{jsonMedia: {Schema: ref}}}
	}
	if s.cfg.AuthScheme != "" && (len(rt.authorizers) > 0 || len(rt.setters) > 0) {
		op.Security = []map[string][]string{{securityName: {}}}
	}
	if slices.Contains(s.operationIDs, op.OperationID) {
		return fmt.Errorf("another route has the name %q: choose a different one with the option Doc", op.OperationID)
	}
	s.operationIDs = append(s.operationIDs, op.OperationID)
	s.document.AddOperation(op)
	return nil
}

func (rt *route) describeParameters() (all []*huma.Param) {
	for _, name := range rt.pattern.wildcards {
		if p := rt.input.parameter(inPath, name); p != nil {
			all = append(all, p.describe())
			continue
		}
		schema := &huma.Schema{Type: huma.TypeString, MinLength: new(1)}
		if name == rt.idWildcard {
			schema.MaxLength, schema.Pattern = new(entityIDMax), `^[^\x00]+$`
			schema.Description = fmt.Sprintf("At most %d bytes of UTF-8.", entityIDMax)
		}
		all = append(all, &huma.Param{Name: name, In: string(inPath), Required: true, Schema: schema})
	}
	for _, p := range rt.input.parameters {
		if p.place != inPath {
			all = append(all, p.describe())
		}
	}
	if rt.key.header != nil {
		key := rt.key.header.describe()
		key.Description = "A unique text, such as a UUID. Send the same key when you repeat the request, so that it takes effect once."
		all = append(all, key)
	}
	return all
}

func (p *parameter) describe() *huma.Param {
	return &huma.Param{Name: p.name, In: string(p.place), Required: p.required, Description: p.schema.Description, Schema: p.schema}
}

func (rt *route) describeSuccess() *huma.Response {
	response := &huma.Response{Description: http.StatusText(rt.status)}
	if rt.status == http.StatusNoContent {
		return response
	}
	schemas := rt.service.responses
	schema := schemas.Schema(rt.responseType(), true, "Result")
	if rt.target.kind != liveTarget {
		response.Content = map[string]*huma.MediaType{jsonMedia: {Schema: schema}}
		return response
	}
	// OpenAPI 3.1 can't describe the items of a stream, so an extension holds their schema.
	response.Description = "Server-sent events. The data of each event is the current state as JSON, as x-event-data describes. " +
		"After a failure, the last event has the type problem, and its data is a Problem. That may also be the only event."
	if rt.until != nil {
		response.Description += " After a final state, the last event has the type end."
	}
	response.Content = map[string]*huma.MediaType{eventsMedia: {
		Schema: &huma.Schema{Type: huma.TypeString}, Extensions: map[string]any{"x-event-data": schema},
	}}
	return response
}

func (s *service) encodeDocument() ([]byte, error) {
	if s.cfg.EditDocument != nil {
		s.cfg.EditDocument(s.document)
	}
	document, err := json.MarshalIndent(s.document, "", "  ")
	return append(document, '\n'), err
}

// serveDocument adds the route of the encoded document to the mux, unless the config disables it.
func (s *service) serveDocument(document []byte) (err error) {
	if s.cfg.DocumentPath == troupe.None {
		return nil
	}
	defer recoverAsError(&err)
	s.mux.HandleFunc("GET "+s.cfg.DocumentPath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", jsonMedia)
		_, _ = w.Write(document) // the client may be gone
	})
	return nil
}
