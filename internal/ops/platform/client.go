package platform

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/redact"
)

const (
	requestLimit   = 30 * time.Second
	maxIdle        = 10       // maximum number of idle connections per host
	maxAnswer      = 64 << 20 // response limit in bytes; 500 pods can take megabytes
	maxQuotedBytes = 300      // most bytes of the service's message that an error quotes
)

// Transport returns an HTTP transport that uses config for TLS, and never uses a proxy. If config
// is nil, the system's certificate authorities are trusted.
func Transport(config *tls.Config) *http.Transport {
	config = config.Clone()
	if config != nil {
		config.NextProtos = nil // a server that shares the config may have added HTTP/2
	}
	return &http.Transport{TLSClientConfig: config, MaxIdleConnsPerHost: maxIdle, IdleConnTimeout: time.Minute}
}

// Client exchanges JSON with one service. It is safe for concurrent use.
type Client struct {
	base      string
	http      *http.Client
	maxAnswer int64
}

// NewClient returns a client of the service at base, such as "https://10.0.0.1:2379".
func NewClient(base string, transport http.RoundTripper) (*Client, error) {
	at, err := url.Parse(base)
	if err != nil || at.Host == "" || at.Scheme != "http" && at.Scheme != "https" || redact.Ambiguous(base) {
		return nil, fmt.Errorf("address %q: want one like https://10.0.0.1:2379", redact.Address(base))
	}
	return &Client{
		base: strings.TrimSuffix(base, "/"), maxAnswer: maxAnswer,
		http: &http.Client{Transport: transport, Timeout: requestLimit, CheckRedirect: NoRedirects},
	}, nil
}

// NoRedirects is a function for http.Client.CheckRedirect that makes the client return redirects
// instead of following them.
func NoRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// Close closes idle connections. The client can still be used.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Request describes one HTTP request of a [Client].
type Request struct {
	Method string
	Path   string // URL path, including the query string
	Header map[string]string
	Body   any // request body, to be encoded as JSON; nil for no body
}

// Do sends r once, decodes the JSON response into answer, and returns the response's header. If the
// status isn't 2xx, the error wraps a [*Refusal].
func (c *Client) Do(ctx context.Context, r Request, answer any) (http.Header, error) {
	header, err := c.do(ctx, r, answer)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", redact.Address(c.base), err)
	}
	return header, nil
}

func (c *Client) do(ctx context.Context, r Request, answer any) (http.Header, error) {
	request, err := c.request(ctx, r)
	if err != nil {
		return nil, err
	}
	got, err := c.http.Do(request)
	if err != nil {
		c.Close() // the other connections may be broken, too
		return nil, noAnswer(ctx, err)
	}
	defer func() { _ = got.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(got.Body, c.maxAnswer+1))
	switch {
	case got.StatusCode < 200 || got.StatusCode > 299:
		return nil, &Refusal{got.StatusCode, errorMessage(got.Header, text), parseRetryAfter(got.Header)}
	case err != nil:
		return nil, fmt.Errorf("the answer breaks off: %w", noAnswer(ctx, err))
	case int64(len(text)) > c.maxAnswer:
		return nil, fmt.Errorf("the answer has more than %d bytes", c.maxAnswer)
	}
	if err := json.Unmarshal(text, answer); err != nil {
		if ctx.Err() != nil { // a service may answer a cancelled request with an empty body
			return nil, noAnswer(ctx, err)
		}
		return nil, fmt.Errorf("the answer can't be read: %w", err)
	}
	return got.Header, nil
}

func (c *Client) request(ctx context.Context, r Request) (*http.Request, error) {
	var content io.Reader = http.NoBody
	if r.Body != nil {
		text, err := json.Marshal(r.Body)
		if err != nil {
			return nil, err
		}
		content = bytes.NewReader(text)
	}
	request, err := http.NewRequestWithContext(ctx, r.Method, c.base+r.Path, content)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json")
	if r.Body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	for name, value := range r.Header {
		request.Header.Set(name, value)
	}
	return request, nil
}

// Refusal is the error for an HTTP response whose status isn't 2xx.
type Refusal struct {
	Status     int
	Message    string        // error message from the response body, or ""
	RetryAfter time.Duration // delay that the Retry-After header requests, or 0
}

// Error returns the HTTP status and the service's error message.
func (r *Refusal) Error() string {
	text := fmt.Sprintf("the API answers %d %s", r.Status, http.StatusText(r.Status))
	if r.Message != "" && r.Message != http.StatusText(r.Status) {
		text += ": " + r.Message
	}
	return text
}

// Refused reports whether err wraps a [*Refusal] with one of the given HTTP statuses.
func Refused(err error, statuses ...int) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	for _, s := range statuses {
		if ok && refusal.Status == s {
			return true
		}
	}
	return false
}

// errorMessage returns the first line of the error message in a JSON or plain-text response body.
// It ignores HTML, which would come from a proxy rather than the service.
func errorMessage(header http.Header, body []byte) string {
	var object struct {
		Message string `json:"message"`
		Error   string `json:"error"`
	}
	text := ""
	if json.Unmarshal(body, &object) == nil {
		text = cmp.Or(object.Message, object.Error)
	} else if strings.HasPrefix(header.Get("Content-Type"), "text/plain") {
		text = string(body)
	}
	text, _, _ = strings.Cut(strings.TrimSpace(text), "\n")
	if len(text) > maxQuotedBytes {
		text = text[:maxQuotedBytes] + "…"
	}
	return strings.ToValidUTF8(text, "")
}

// reason returns why a request failed: the cause of ctx if ctx is done, and otherwise Reason(err).
func reason(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return Reason(err)
}

// Reason strips the address and the local port from an error of package net or net/http, so that
// repeated failures have the same text.
func Reason(err error) error {
	if failed, ok := errors.AsType[*net.DNSError](err); ok && failed.IsTimeout {
		return fmt.Errorf("lookup %s: no answer from the name server", failed.Name)
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return failed.Err
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err
	}
	return err
}
