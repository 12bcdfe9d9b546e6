package httpapi

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

// Header adds a header, such as Location or Set-Cookie, to the route's successful responses, and
// lists it in the document. An empty result adds nothing. Repeat the option for several headers or
// cookies. A [Live] route can't have it.
//
// value receives what a [View] would receive, so a view can leave a reply's token out of the body
// while Header puts it into a cookie. If value needs only the request, let T be any. It runs after
// the target, so an error doesn't undo the command.
func Header[T any](name string, value func(r *http.Request, result T) (string, error)) Option {
	h := &responseHeader{name: name, from: reflect.TypeFor[T](), value: func(r *http.Request, result any) (string, error) {
		typed, _ := result.(T) // headersFor has checked the type; a nil interface becomes the zero T
		return value(r, typed)
	}}
	return h.option(value != nil)
}

// responseHeader holds the arguments of [Header].
type responseHeader struct {
	name  string
	from  reflect.Type
	value func(*http.Request, any) (string, error)
}

func (h *responseHeader) option(valid bool) Option {
	return newOption(valid, "the function of Header is nil", func(s *settings) { s.headers = append(s.headers, h) })
}

// ETag makes a [State] route, or another GET route that responds with JSON, send the header ETag.
// If a request's If-None-Match contains that tag, the response has the status 304 and no body.
//
// The tag is a hash of the body, so it also changes if a [View] shows something else for the same
// state. It saves traffic, but not the read of the state, and [Authorize] still runs. Unless
// [Header] or middleware sets Cache-Control, that header is "private, no-cache", so that a browser
// asks each time.
//
// An entity can't compare such a tag with its state. So the API refuses a write with the tag in
// If-Match, whose client would rely on the condition, unless a field reads that header. To prevent
// lost updates, send a version in the command, and compare it in Decide.
func ETag() Option { return newOption(true, "", func(s *settings) { s.etag = true }) }

// token matches the names that HTTP allows for headers, cookies and authentication schemes.
var token = regexp.MustCompile("^[-!#$%&'*+.^_`|~0-9A-Za-z]+$")

// ownHeaders describe the body or the outcome, which the route determines.
var ownHeaders = []string{"Content-Type", "Content-Length", "Content-Encoding", "Transfer-Encoding", outcomeHeader}

// checkHeaders returns an error if the options Header or ETag don't suit the route.
func (rt *route) checkHeaders() error {
	live := rt.target.kind == liveTarget
	if rt.etag && (live || rt.pattern.method != http.MethodGet || rt.status != http.StatusOK) {
		return errors.New("only a GET route that responds with the status 200 and JSON can have the option ETag: remove it")
	}
	for _, h := range rt.headers {
		switch name := http.CanonicalHeaderKey(h.name); {
		case live:
			return errors.New("a Live route has no single result for the option Header: set the header in middleware")
		case !token.MatchString(name):
			return fmt.Errorf("the Header %q has an invalid name: want one such as Location, without a colon or spaces", h.name)
		case slices.Contains(ownHeaders, name) || rt.etag && name == "Etag":
			return fmt.Errorf("the route sets the header %s itself: remove the option Header", h.name)
		}
		if err := rt.checkReceiver("the function of Header", h.from); err != nil {
			return err
		}
	}
	return nil
}

// headersFor calls the functions of the Header options. It doesn't write to the response, because
// an error response mustn't contain some of the results. It returns nil if there are no options.
func (rt *route) headersFor(r *http.Request, result any) (http.Header, error) {
	if len(rt.headers) == 0 {
		return nil, nil
	}
	all := http.Header{}
	for _, h := range rt.headers {
		if err := rt.checkAccepts("the function of Header", h.from, reflect.TypeOf(result)); err != nil {
			return nil, err
		}
		value, err := h.value(r, result)
		if err != nil {
			return nil, err
		}
		if value != "" {
			all.Add(h.name, value)
		}
	}
	return all, nil
}

// setETag sets the headers for the option ETag, and reports whether the client already has body.
func setETag(header http.Header, r *http.Request, body []byte) (unchanged bool) {
	hash := sha256.Sum256(body)
	tag := `"` + base64.RawURLEncoding.EncodeToString(hash[:18]) + `"`
	header.Set("ETag", tag)
	if header.Get("Cache-Control") == "" {
		header.Set("Cache-Control", "private, no-cache")
	}
	for _, list := range r.Header.Values("If-None-Match") {
		for known := range strings.SplitSeq(list, ",") {
			// A proxy that compresses the body marks its tag as weak, and people forget the quotes.
			known = strings.TrimPrefix(strings.TrimSpace(known), "W/")
			if known == "*" || known == tag || known == tag[1:len(tag)-1] {
				return true
			}
		}
	}
	return false
}

// ownTag matches the tags of setETag, and hardly those that a program creates and evaluates itself.
var ownTag = regexp.MustCompile(`(^|[" ,])[-_0-9A-Za-z]{24}($|[" ,])`)

// checkIfMatch refuses a write whose client wants it to depend on a tag of the option ETag.
func (rt *route) checkIfMatch(r *http.Request) error {
	if !rt.service.sendsETags || rt.pattern.method == http.MethodGet ||
		!slices.ContainsFunc(r.Header["If-Match"], ownTag.MatchString) || rt.input.parameter(inHeader, "If-Match") != nil {
		return nil
	}
	return refuse(http.StatusBadRequest, "this route can't evaluate the header If-Match, and would overwrite newer changes: remove the header")
}

// describeHeaders adds the options Header and ETag to an operation that has its success response.
func (rt *route) describeHeaders(op *huma.Operation, success *huma.Response) {
	text := &huma.Schema{Type: huma.TypeString}
	success.Headers = map[string]*huma.Param{}
	for _, h := range rt.headers {
		success.Headers[http.CanonicalHeaderKey(h.name)] = &huma.Param{Schema: text}
	}
	if !rt.etag {
		return
	}
	success.Headers["ETag"] = &huma.Param{Description: "Identifies the body.", Schema: text}
	op.Responses["304"] = &huma.Response{Description: "The body hasn't changed.", Headers: success.Headers}
	if rt.input.parameter(inHeader, "If-None-Match") == nil {
		op.Parameters = append(op.Parameters, &huma.Param{
			Name: "If-None-Match", In: string(inHeader), Description: "The ETag of an earlier response.", Schema: text,
		})
	}
}
