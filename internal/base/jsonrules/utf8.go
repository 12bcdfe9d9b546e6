package jsonrules

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"io"
	"reflect"
	"strings"
	"time"
	"unicode/utf8"
)

// CheckUTF8 returns an error if json.Marshal has replaced invalid UTF-8 in msg while it wrote body.
// The replacement, U+FFFD, is a valid character too, so only a second, strict encoding can tell.
func CheckUTF8(msg any, body []byte) error {
	if !bytes.Contains(body, []byte("\uFFFD")) {
		return nil
	}
	// The strict options don't reach a call of json.Marshal inside a MarshalJSON method, so the
	// values that have such a method are searched for the invalid text.
	searchValue := jsonv2.MarshalFunc(func(m json.Marshaler) ([]byte, error) {
		written, err := m.MarshalJSON()
		search := replacedText{written: written, visited: map[visit]bool{}}
		if err == nil && bytes.Contains(written, []byte("\uFFFD")) && search.isIn(reflect.ValueOf(m), 0) {
			err = errNotUTF8()
		}
		return written, err
	})
	if jsonv2.MarshalWrite(io.Discard, msg, json.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false), jsonv2.WithMarshalers(searchValue)) != nil {
		return errNotUTF8()
	}
	return nil
}

func errNotUTF8() error {
	return &json.UnsupportedValueError{Str: "text that is not UTF-8 can't be JSON; use []byte"}
}

// searchDepthMax ends the search in a map or a slice that contains itself.
const searchDepthMax = 256

// replacedText searches a value for invalid UTF-8 that its MarshalJSON method has written with
// replacement characters. Bytes that the method encodes properly, such as in hex, don't match.
type replacedText struct {
	written []byte         // output of MarshalJSON
	visited map[visit]bool // unexported fields may form cycles
}

type visit struct {
	address uintptr
	typ     reflect.Type
}

func (r replacedText) isIn(v reflect.Value, depth int) bool {
	if depth > searchDepthMax {
		return false
	}
	switch v.Kind() {
	case reflect.String:
		return r.matches(v.String())
	case reflect.Pointer, reflect.Interface:
		return !v.IsNil() && r.isNew(v) && r.isIn(v.Elem(), depth+1)
	case reflect.Slice, reflect.Array:
		if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
			return r.matches(string(v.Bytes()))
		}
		for i := range v.Len() {
			if r.isIn(v.Index(i), depth+1) {
				return true
			}
		}
	case reflect.Map:
		for it := v.MapRange(); it.Next(); {
			if r.isIn(it.Key(), depth+1) || r.isIn(it.Value(), depth+1) {
				return true
			}
		}
	case reflect.Struct:
		if mayChangeConcurrently(v.Type()) {
			return false
		}
		for i := range v.NumField() {
			if r.isIn(v.Field(i), depth+1) {
				return true
			}
		}
	}
	return false
}

// isNew reports whether the search meets the pointer v for the first time. An interface is always new.
func (r replacedText) isNew(v reflect.Value) bool {
	if v.Kind() != reflect.Pointer {
		return true
	}
	at := visit{v.Pointer(), v.Type()}
	seen := r.visited[at]
	r.visited[at] = true
	return !seen
}

func (r replacedText) matches(text string) bool {
	if utf8.ValidString(text) {
		return false
	}
	quoted, err := json.Marshal(text)
	return err == nil && bytes.Contains(r.written, quoted[1:len(quoted)-1])
}

// mayChangeConcurrently reports whether a struct has a lock or an atomic field, or is a time, whose
// location is loaded lazily. Reading such a struct's fields could race with another goroutine.
func mayChangeConcurrently(typ reflect.Type) bool {
	for field := range typ.Fields() {
		t := field.Type
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if t.PkgPath() == "sync" || strings.HasPrefix(t.PkgPath(), "sync/") {
			return true
		}
	}
	return typ == reflect.TypeFor[time.Time]()
}
