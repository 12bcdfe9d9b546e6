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

// beginDocument creates the OpenAPI document with the parts that all routes share.
func (s *service) beginDocument() error {
	namer, err := newSchemaNames(s.cfg.SchemaNames, s.log())
	if err != nil {
		return err
	}
	named := huma.NewMapRegistry(schemaPrefix, huma.DefaultSchemaNamer)
	s.requests = newSchemas(named, namer, true)
	s.requests.refuseNUL = s.cfg.RefuseNUL
	s.responses = newSchemas(named, namer, false)
	s.document = &huma.OpenAPI{
		OpenAPI: "3.1.0", Info: &huma.Info{Title: s.cfg.Title, Version: s.cfg.Version},
		Components: &huma.Components{Schemas: named, SecuritySchemes: map[string]*huma.SecurityScheme{}},
	}
	s.addSchemes(Credentials{AuthScheme: s.cfg.AuthScheme})
	// Every route lists all error statuses, because its types don't reveal which errors its target
	// and its options can return.
	causes := slices.Clone(ownCauses)
	for err, status := range s.cfg.Statuses { //det:ok describeProblems sorts the causes
		c := cause{status: status, text: err.Error()}
		if _, own := ownStatuses[err]; own {
			c.code = mappedCode(nil, err)
		}
		causes = append(causes, c)
	}
	s.document.Components.Responses = s.describeProblems(causes)
	return nil
}

// describeProblems returns a response for each status that occurs in causes.
func (s *service) describeProblems(causes []cause) map[string]*huma.Response {
	texts, codes := map[int][]string{}, map[int][]string{}
	for _, c := range causes {
		texts[c.status] = append(texts[c.status], c.text)
		if c.code != "" {
			codes[c.status] = append(codes[c.status], c.code)
		}
	}
	distinct := func(all []string) []string { return slices.Compact(slices.Sorted(slices.Values(all))) }
	problem, responses := s.responses.Schema(reflect.TypeFor[Problem](), true, ""), map[string]*huma.Response{}
	for status := range texts { //det:ok it fills a map
		response := &huma.Response{
			Description: "Possible causes: " + strings.Join(distinct(texts[status]), "; ") + ".",
			Content:     map[string]*huma.MediaType{problemMedia: {Schema: problem}},
			Headers:     map[string]*huma.Param{outcomeHeader: {Description: "The outcome, as in the body.", Schema: &huma.Schema{Type: huma.TypeString}}},
		}
		// The codes aren't an enum, because generated clients would then fail on each new code.
		if known := distinct(codes[status]); len(known) > 0 {
			response.Description += " Known codes: " + strings.Join(known, ", ") + "."
			response.Extensions = map[string]any{"x-codes": known}
		}
		if status == http.StatusServiceUnavailable {
			response.Headers["Retry-After"] = &huma.Param{Description: "Seconds to wait before a retry.", Schema: &huma.Schema{Type: huma.TypeInteger}}
		}
		responses[strconv.Itoa(status)] = response
	}
	return responses
}

// describeErrors returns the route's error responses. It refers to the shared responses, except
// for the statuses to which the option DocErrors adds codes.
func (rt *route) describeErrors() (map[string]*huma.Response, error) {
	causes, err := rt.declaredCauses()
	if err != nil {
		return nil, err
	}
	for _, own := range ownCauses {
		if slices.ContainsFunc(causes, func(c cause) bool { return c.status == own.status }) {
			causes = append(causes, own)
		}
	}
	responses := rt.service.describeProblems(causes)
	for status := range rt.service.document.Components.Responses { //det:ok it fills a map
		responses[status] = cmp.Or(responses[status], &huma.Response{Ref: "#/components/responses/" + status})
	}
	return responses, nil
}

// describe adds the route to the document.
func (rt *route) describe() (err error) {
	s := rt.service
	op := &huma.Operation{
		Method: rt.pattern.method, Path: rt.pattern.path, OperationID: cmp.Or(rt.name, rt.pattern.operationID()), Summary: rt.summary,
		Parameters: rt.describeParameters(), Security: rt.describeSecurity(),
	}
	if op.Responses, err = rt.describeErrors(); err != nil {
		return err
	}
	success := rt.describeSuccess()
	op.Responses[strconv.Itoa(rt.status)] = success
	rt.describeHeaders(op, success)
	if rt.until != nil {
		op.Responses["204"] = &huma.Response{Description: "The stream has ended: the header Last-Event-ID names the event end."}
	}
	if b := rt.input.body; len(b.fields) > 0 {
		ref := &huma.Schema{Ref: schemaPrefix + s.requests.add(rt.input.typ, "Body", b.schema)}
		op.RequestBody = &huma.RequestBody{Required: len(b.schema.Required) > 0, Content: map[string]*huma.MediaType{jsonMedia: {Schema: ref}}}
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
		key.Description = "A unique text, such as a UUID. Send the same key when you repeat the request, so that its changes are stored once. " +
			"A different request needs a new key."
		all = append(all, key)
	}
	return all
}

func (p *parameter) describe() *huma.Param {
	description := p.schema.Description
	if p.spelling != nil && slices.Contains(p.spelling.formats, "uuid") {
		description = strings.TrimSpace(description + "\n\nA UUID must be in lower case.")
	}
	return &huma.Param{Name: p.name, In: string(p.place), Required: p.required, Description: description, Schema: p.schema}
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
