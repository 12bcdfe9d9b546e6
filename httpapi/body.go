package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"
)

// body decodes the fields that a client sends as a JSON object.
type body struct {
	fields []field
	// typ is a struct with only those fields, in the same order. JSON is decoded into it instead of
	// the command, so the command's other fields are out of a client's reach.
	typ     reflect.Type
	schema  *huma.Schema
	schemas *schemas
}

func newBody(fields []field, schemas *schemas) *body {
	members := make([]reflect.StructField, len(fields))
	for i, f := range fields {
		// Of the other options, only case:strict affects decoding, and the checker has enforced it.
		tag := f.jsonName + ","
		if f.json.String {
			tag += "string"
		}
		members[i] = reflect.StructField{
			Name: fmt.Sprint("Field", i), // embedded structs may repeat a Go name
			Type: f.Type, Tag: reflect.StructTag(fmt.Sprintf("json:%q", tag)),
		}
	}
	return &body{fields: fields, typ: reflect.StructOf(members), schema: schemas.object(fields, ""), schemas: schemas}
}

// decode validates data, and stores its values in the struct into. An empty body is the same as {}.
func (b *body) decode(data []byte, into reflect.Value) error {
	if len(data) == 0 && len(b.fields) == 0 {
		return nil
	}
	if len(data) == 0 {
		data = []byte("{}")
	}
	decoded := reflect.New(b.typ)
	if err := b.schemas.decode("body", b.schema, data, decoded.Interface()); err != nil {
		return err
	}
	for i := range b.fields {
		into.FieldByIndex(b.fields[i].Index).Set(decoded.Elem().Field(i))
	}
	return nil
}

// buffers holds the *bytes.Buffer values into which bodies are read.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// recycle returns a buffer to the pool, unless an unusually large body has grown it.
func recycle(buffer *bytes.Buffer) {
	if buffer.Cap() <= 64<<10 {
		buffer.Reset()
		buffers.Put(buffer)
	}
}

// readBody reads the body of r into buffer, and returns it without a byte order mark and trailing
// white space. It ignores the Content-Type, because tools such as curl -d label JSON as a form.
func readBody(w http.ResponseWriter, r *http.Request, limit int, buffer *bytes.Buffer) (data []byte, err error) {
	switch {
	case r.Body == nil || r.Body == http.NoBody:
		return nil, nil
	case r.ContentLength > int64(limit):
		err = &http.MaxBytesError{Limit: int64(limit)}
	default:
		_, err = buffer.ReadFrom(http.MaxBytesReader(w, r.Body, int64(limit)))
		data = buffer.Bytes()
	}
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, refuse(http.StatusRequestEntityTooLarge, "the body is too large: the limit is %d bytes", tooLarge.Limit)
	}
	if err != nil { // its text may contain the node's address
		return nil, refuse(http.StatusBadRequest, "the body is incomplete, or has arrived too slowly")
	}
	return bytes.TrimRight(bytes.TrimPrefix(data, []byte("\ufeff")), " \t\r\n"), nil
}

// explainEncoding returns err, the refusal of a body, or a clearer one if the body isn't JSON because
// it is compressed. The header alone is no reason to refuse: some clients name a character set in it,
// and middleware that decompresses the body may leave it in place.
func explainEncoding(w http.ResponseWriter, r *http.Request, err error) error {
	encoded := slices.ContainsFunc(r.Header.Values("Content-Encoding"), func(name string) bool { return name != "" && !strings.EqualFold(name, "identity") })
	if refused, ok := errors.AsType[*refusal](err); !ok || refused.status != http.StatusBadRequest || !encoded {
		return err
	}
	w.Header().Set("Accept-Encoding", "identity")
	return refuse(http.StatusUnsupportedMediaType, "the body has a Content-Encoding, and isn't JSON: send it without compression")
}
