package httpapi

import (
	"maps"
	"net/http"
	"reflect"
	"slices"
	"sync"

	"github.com/danielgtaylor/huma/v2"
)

// An entity tells a retry from another request with the same key by a digest of the text that this
// file builds; see persistence.WithRequest. Digests are stored, so the text of a request must never
// change, neither between nodes nor between releases of Troupe. It must also survive harmless edits of
// the program, so it uses the names that clients use, and omits the fields that have the value of an absent field.
//
// A false conflict would make a client repeat its request under a new key. So the text leaves out what
// may change in a retry: headers, the values of Set, and fields with the tag `troupe:"varies"`. It also
// leaves out secrets, because a reader of the journal could test guesses against their digest.

// requestTexts builds the texts of one route's requests. It is safe for concurrent use.
type requestTexts struct {
	route     string     // the method and the path, without the names of the wildcards
	wildcards []pathPart // in the order of the path
	fields    []compared // the fields of the query and the body
	schemas   *schemas
	layouts   sync.Map // see valueWriter
}

// pathPart is a wildcard that belongs to a request's text.
type pathPart struct {
	name  string
	index []int // position of the field that the wildcard fills; nil if there is none
}

func newRequestTexts(p pattern, in *input) *requestTexts {
	t := &requestTexts{route: p.method + " " + wildcard.ReplaceAllString(p.path, "{}"), schemas: in.body.schemas}
	for _, name := range p.wildcards {
		switch bound := in.parameter(inPath, name); {
		case bound == nil:
			t.wildcards = append(t.wildcards, pathPart{name: name})
		case isCompared(bound.field, bound.schema):
			t.wildcards = append(t.wildcards, pathPart{name, bound.field.Index})
		}
	}
	w := valueWriter{schemas: t.schemas, layouts: &t.layouts}
	for _, q := range in.parameters {
		if q.place == inQuery && isCompared(q.field, q.schema) {
			t.fields = append(t.fields, w.newCompared("?"+q.name, q.field, q.schema))
		}
	}
	t.fields = sortedByName(append(t.fields, w.comparedOf(in.body.fields, in.body.schema)...))
	return t
}

// of returns the text of r, which has been decoded into the struct fields.
func (t *requestTexts) of(r *http.Request, fields reflect.Value) []byte {
	w := valueWriter{schemas: t.schemas, layouts: &t.layouts}
	text := append(make([]byte, 0, 256), t.route...)
	for _, part := range t.wildcards {
		text = append(text, ' ')
		if part.index == nil {
			text = appendQuoted(text, r.PathValue(part.name))
		} else {
			text = w.appendValue(text, fields.FieldByIndex(part.index))
		}
	}
	return w.appendFields(append(text, ' '), t.fields, fields)
}

// isCompared reports whether f, whose schema may be nil, belongs to a request's text.
func isCompared(f field, schema *huma.Schema) bool {
	return !f.varies && !f.secret && !describesSecret(schema)
}

// describesSecret reports whether schema marks a part of its values as a secret. It doesn't follow
// references to structs, whose fields are left out one by one.
func describesSecret(schema *huma.Schema) bool {
	if schema == nil {
		return false
	}
	values, _ := schema.AdditionalProperties.(*huma.Schema)
	parts := slices.Concat([]*huma.Schema{schema.Items, values}, schema.OneOf, schema.AnyOf, schema.AllOf, slices.Collect(maps.Values(schema.Properties)))
	return isSecret(schema) || slices.ContainsFunc(parts, describesSecret)
}
