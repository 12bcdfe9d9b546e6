package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"

	"github.com/troupe-go/troupe/internal/ops/routebridge"
)

// hidesState reports whether the route reads states whose type has an Inspect method.
func (rt *route) hidesState() bool {
	return rt.target.readsStates() && routebridge.HasInspect(rt.target.output)
}

// responseType returns the Go type of the values that the client receives.
func (rt *route) responseType() reflect.Type {
	switch {
	case rt.view != nil:
		return rt.view.to
	case rt.hidesState():
		return reflect.TypeFor[any]() // Inspect may return a different type for each state
	}
	return rt.target.output
}

// checkView returns an error if the route's view doesn't accept the values that it would receive.
func (rt *route) checkView() error {
	if rt.view == nil || rt.target.output.Kind() == reflect.Interface {
		return nil // for an interface, only render sees the concrete type and its Inspect method
	}
	if !rt.hidesState() {
		return rt.checkViewAccepts(rt.target.output)
	}
	// Only a call reveals the type that Inspect returns. If the zero state doesn't reveal it, the
	// check in render still applies.
	sample, _ := routebridge.Redact(reflect.Zero(rt.target.output).Interface())
	return rt.checkViewAccepts(reflect.TypeOf(sample))
}

// checkViewAccepts checks the view against one type, which is nil for a nil interface.
func (rt *route) checkViewAccepts(given reflect.Type) error {
	switch wanted := rt.view.from; {
	case given == nil || given == wanted || wanted.Kind() == reflect.Interface && given.Implements(wanted):
		return nil
	case rt.hidesState():
		return fmt.Errorf("the View takes a %v, but receives the result of the state's Inspect method, a %v: change its parameter", wanted, given)
	default:
		return fmt.Errorf("the View takes a %v, but receives a %v: change its parameter", wanted, given)
	}
}

// render returns the JSON that the client receives for a state, a reply or a function's result.
func (rt *route) render(r *http.Request, value any) (_ []byte, err error) {
	if rt.target.readsStates() {
		if v := reflect.ValueOf(value); v.Kind() == reflect.Pointer && v.IsNil() {
			value = nil // an initial state, on which Inspect would probably panic
		}
		if value, err = routebridge.Redact(value); err != nil {
			return nil, err
		}
	}
	if rt.view != nil {
		if err := rt.checkViewAccepts(reflect.TypeOf(value)); err != nil {
			return nil, err
		}
		if value, err = rt.view.convert(r, value); err != nil {
			return nil, err
		}
	}
	// encoding/json skips a MarshalJSON method with a pointer receiver unless the value is
	// addressable, and such a method may be there to hide a secret.
	if value != nil {
		pointer := reflect.New(reflect.TypeOf(value))
		pointer.Elem().Set(reflect.ValueOf(value))
		value = pointer.Interface()
	}
	return json.Marshal(value)
}

// respond writes a successful response. If it returns an error, it has written nothing.
func (rt *route) respond(w http.ResponseWriter, r *http.Request, value any) error {
	if rt.status == http.StatusNoContent {
		w.WriteHeader(rt.status)
		return nil
	}
	body, err := rt.render(r, value)
	if err != nil {
		return err
	}
	writeJSON(w, rt.status, jsonMedia, body)
	return nil
}

// The media types of requests and responses.
const (
	jsonMedia    = "application/json"
	problemMedia = "application/problem+json"
	eventsMedia  = "text/event-stream"
)

func writeJSON(w http.ResponseWriter, status int, mediaType string, body []byte) {
	w.Header().Set("Content-Type", mediaType)
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n')) // the client may be gone
}
