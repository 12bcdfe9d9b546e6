package management

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// bodyMax limits the body of a request, in bytes.
const bodyMax = 64 << 10

var (
	errBodyTooLarge = fmt.Errorf("the body has more than %d bytes", bodyMax)
	errMediaType    = errors.New("send application/x-www-form-urlencoded, multipart/form-data or application/json, uncompressed")
)

func statusOf(err error) int {
	switch {
	case errors.Is(err, errBodyTooLarge):
		return http.StatusRequestEntityTooLarge
	case errors.Is(err, errMediaType):
		return http.StatusUnsupportedMediaType
	}
	return http.StatusBadRequest
}

// readForm fills r.Form from the query and from the body, which may be a form, a multipart form or
// JSON. Unlike Request.FormValue, it fails on malformed input, because a handler would otherwise
// treat an unreadable field as omitted. If takesMessage is set and the query has a type parameter,
// a JSON body is treated as a message for an actor.
func readForm(r *http.Request, takesMessage bool) error {
	form, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return fmt.Errorf("the query can't be read: %w; percent-encode its values", err)
	}
	r.Form, r.PostForm = form, url.Values{}
	if !isWrite(r) {
		return nil
	}
	fields, err := readBody(r, takesMessage && form.Has("type"))
	if err != nil {
		return err
	}
	for name, values := range fields {
		form[name] = append(form[name], values...)
	}
	for _, name := range slices.Sorted(maps.Keys(form)) {
		form[name] = slices.Compact(form[name])
		if len(form[name]) > 1 {
			return fmt.Errorf("the field %.40q has several different values: send one", name)
		}
	}
	return nil
}

func readBody(r *http.Request, isMessage bool) (url.Values, error) {
	body, err := io.ReadAll(r.Body)
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return nil, errBodyTooLarge
	}
	if err != nil {
		return nil, fmt.Errorf("the body can't be read: %w", err)
	}
	if body, err = setting.DecodeText(body); err != nil {
		return nil, fmt.Errorf("the body can't be read: %w", err)
	}
	text := bytes.TrimSpace(body)
	if len(text) == 0 {
		return nil, nil
	}
	header := cmp.Or(r.Header.Get("Content-Type"), "application/x-www-form-urlencoded")
	kind, params, err := mime.ParseMediaType(header)
	switch encoding := r.Header.Get("Content-Encoding"); {
	case encoding != "" && encoding != "identity":
		return nil, fmt.Errorf("the body has the encoding %.40q: %w", encoding, errMediaType)
	case err != nil:
	case kind == "multipart/form-data":
		return multipartFields(body, params["boundary"])
	case kind == "application/json" || strings.HasSuffix(kind, "+json"):
		return jsonFields(text, isMessage)
	case kind == "application/x-www-form-urlencoded" && text[0] == '{': // curl -d labels JSON as a form
		return jsonFields(text, isMessage)
	case kind == "application/x-www-form-urlencoded":
		fields, err := url.ParseQuery(string(text))
		if err != nil {
			return nil, fmt.Errorf("the form can't be read: %w; percent-encode its values, as curl --data-urlencode does, or send JSON", err)
		}
		return fields, nil
	}
	return nil, fmt.Errorf("the body has the type %.40q: %w", header, errMediaType)
}

// multipartFields parses a multipart body into form values. An uploaded file is treated like any
// other field.
func multipartFields(body []byte, boundary string) (url.Values, error) {
	fields, parts := url.Values{}, multipart.NewReader(bytes.NewReader(body), boundary)
	for {
		part, err := parts.NextPart()
		// EOF alone could also mean a body truncated within a header.
		if err == io.EOF && bytes.Contains(body, []byte("--"+boundary+"--")) {
			return fields, nil
		}
		var value []byte
		if err == nil {
			value, err = io.ReadAll(part)
		}
		if err != nil {
			return nil, fmt.Errorf("the multipart body can't be read: %w", err)
		}
		fields.Add(part.FormName(), string(value))
	}
}

// jsonFields converts the members of the JSON object body to form values. If isMessage is set, the
// whole body becomes the value of the field "message", unless the body already has the form
// {"message": {…}}.
func jsonFields(body []byte, isMessage bool) (url.Values, error) {
	var members map[string]json.RawMessage
	err := json.Unmarshal(body, &members)
	if wraps := len(members) == 1 && bytes.HasPrefix(members["message"], []byte("{")); isMessage && !wraps {
		return url.Values{"message": {string(body)}}, nil
	}
	if err != nil || members == nil || !utf8.Valid(body) {
		return nil, fmt.Errorf("the body must be one JSON object in UTF-8, with the fields of the request: %w",
			cmp.Or(err, errors.New("it isn't")))
	}
	fields := url.Values{}
	for name, raw := range members {
		var text string
		isText := raw[0] == '"' && json.Unmarshal(raw, &text) == nil
		switch {
		case isText && (name != "message" || strings.HasPrefix(text, "{") && json.Valid([]byte(text))):
			fields.Set(name, text)
		case name != "message" && strings.ContainsRune("{[n", rune(raw[0])):
			return nil, fmt.Errorf("the field %.40q must be a string, a number or a boolean", name)
		default:
			fields.Set(name, string(raw))
		}
	}
	return fields, nil
}
