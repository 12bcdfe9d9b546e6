package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/ops/pemfile"
	"github.com/troupe-go/troupe/internal/ops/redact"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// call is the state of one invocation of a command: its environment, its flags, and the HTTP client
// for the node's management API.
type call struct {
	shell
	options
	url    string // base URL of the management API, with any credentials
	base   string // base URL with credentials redacted, for error messages
	client http.Client
	// tokenSource is the flag or environment variable that has supplied the token, for errors.
	tokenSource string
	// withholdsToken is set if the token would cross a network unencrypted, and the user hasn't
	// accepted that by writing http://.
	withholdsToken bool
}

func newCall(sh shell, o options) (*call, error) {
	o.node = setting.Trim(o.node)
	c := &call{shell: sh, options: o, base: strings.TrimSuffix(o.node, "/")}
	c.member = address(o.member)
	if path, ok := strings.CutPrefix(o.node, "unix:"); ok {
		c.base, c.http = "http://localhost", throughSocket(path)
	}
	isBare := !strings.Contains(c.base, "://")
	if isBare {
		if strings.HasPrefix(c.base, ":") {
			c.base = "localhost" + c.base
		}
		c.base = "http://" + c.base
	}
	u, err := url.Parse(c.base)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || redact.Ambiguous(c.base) {
		return nil, usage("-node is %q: want host:port, a URL with http or https, or unix:/path", redact.Address(o.node))
	}
	c.withholdsToken = isBare && !staysOnThisMachine(u)
	if c.withholdsToken && u.User != nil {
		return nil, usage("-node contains a password, which would cross the network unencrypted: begin it with https://, or with http:// if you trust the network")
	}
	c.url, c.base = c.base, redact.Address(c.base)
	if o.certificate != "" {
		own, err := readKeyPair(o.certificate)
		if err != nil {
			return nil, fmt.Errorf("-certificate: %w", err)
		}
		c.http = &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{own}}}
	}
	if o.timeout <= 0 {
		return nil, usage("-timeout is %v: want a positive time", o.timeout)
	}
	// Don't follow redirects, which could send the token to another server.
	c.client = http.Client{Transport: c.http, Timeout: o.timeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return c, c.findToken()
}

// readKeyPair reads a PEM file that contains both a certificate and its private key.
func readKeyPair(path string) (tls.Certificate, error) {
	text, err := pemfile.ReadAtMost(path, setting.FileMax)
	if err != nil {
		return tls.Certificate{}, err
	}
	if _, err := pemfile.Blocks(text); err != nil {
		return tls.Certificate{}, fmt.Errorf("%s: %w", path, err)
	}
	return tls.X509KeyPair(text, text)
}

// staysOnThisMachine reports whether a request for u reaches its server without crossing a network. Names other than
// localhost don't count, because a later lookup might give another address.
func staysOnThisMachine(u *url.URL) bool {
	ip := net.ParseIP(u.Hostname())
	if strings.EqualFold(u.Hostname(), "localhost") || ip.IsLoopback() {
		return true
	}
	if proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: u}); proxy != nil {
		return false
	}
	own, _ := net.InterfaceAddrs() // after an error, every address counts as another machine's
	return ip.IsUnspecified() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

func throughSocket(path string) http.RoundTripper {
	return &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path)
	}}
}

// findToken sets c.token to the management API's bearer token. It uses the first of -token,
// -token-file, TROUPE_TOKEN and TROUPE_TOKEN_FILE that is set.
func (c *call) findToken() error {
	file := c.tokenFile
	c.tokenSource = "-token"
	fileSource := "-token-file"
	if c.token == "" && file == "" {
		c.tokenSource, fileSource = setting.TokenVariable, "TROUPE_TOKEN_FILE"
		c.token, file = c.getenv(c.tokenSource), c.getenv(fileSource)
	}
	c.token = setting.Trim(c.token)
	if c.token != "" || file == "" {
		return nil
	}
	token, err := setting.ReadToken(setting.Trim(file))
	if err != nil {
		return fmt.Errorf("read the token: %w", err)
	}
	c.token, c.tokenSource = token, fileSource
	return nil
}

const maxAnswer = 64 << 20

// about adds the value of -member, if any, to path as the query parameter "node". It returns a
// usage error if this request can't be directed to another member.
func (c *call) about(method, path string) (string, error) {
	if c.member == "" {
		return path, nil
	}
	whole := path == "/api/v1/diagnostics" || path == "/cluster/members" && method != http.MethodGet
	if whole || path != "/cluster/members" && !strings.HasPrefix(path, "/api/v1/") && !strings.HasPrefix(path, "/loglevel/") {
		return "", usage("this command can't be forwarded to another member; leave out -member")
	}
	separator := "?"
	if strings.Contains(path, "?") {
		separator = "&"
	}
	return path + separator + url.Values{"node": {c.member}}.Encode(), nil
}

func (c *call) request(method, path string, form url.Values) (*http.Request, error) {
	path, err := c.about(method, path)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequest(method, c.url+path, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, usage("%w", err)
	}
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if c.token != "" && !c.withholdsToken {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	return r, nil
}

// send sends an HTTP request for path to the node's management API, and returns the response's
// status and body. It doesn't treat any HTTP status as an error.
func (c *call) send(method, path string, form url.Values) (status int, body []byte, err error) {
	r, err := c.request(method, path, form)
	if err != nil {
		return 0, nil, err
	}
	answer, err := c.client.Do(r)
	if err != nil {
		return 0, nil, exit{exitUnreachable, err}
	}
	defer answer.Body.Close()
	body, err = io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	if err != nil {
		return 0, nil, exit{exitUnreachable, fmt.Errorf("read the answer: %w", err)}
	}
	return answer.StatusCode, body, nil
}

// ask sends a request and returns the response body. Unlike send, it returns an error for any
// status other than 200.
func (c *call) ask(method, path string, form url.Values) ([]byte, error) {
	status, body, err := c.send(method, path, form)
	if err != nil || status == http.StatusOK {
		return body, err
	}
	err = c.refusal(path, status, body)
	if status == http.StatusNotFound {
		err = notFound{err}
	}
	return nil, err
}

// notFound wraps the error for a response with status 404.
type notFound struct{ error }

func isNotFound(err error) bool {
	_, ok := errors.AsType[notFound](err)
	return ok
}

var (
	errOtherToken    = errors.New("has another token")
	errTokenWithheld = errors.New("wants the token, which would cross the network unencrypted")
)

// refusal converts a response with an unexpected status into an error for the user.
func (c *call) refusal(path string, status int, body []byte) error {
	var why struct {
		adminapi.Message
		adminapi.Problem
	}
	_ = json.Unmarshal(body, &why) // the server may not be a Troupe node
	switch text := why.Message.Message + why.Detail; {
	case status == http.StatusUnauthorized && c.token == "":
		return fmt.Errorf("%s wants a token: set TROUPE_TOKEN_FILE, TROUPE_TOKEN or -token-file", c.base)
	case status == http.StatusUnauthorized && c.withholdsToken:
		return fmt.Errorf("%s %w: use https:// or a tunnel, or write the address with http:// if you trust the network",
			strings.TrimPrefix(c.base, "http://"), errTokenWithheld)
	case status == http.StatusUnauthorized:
		return fmt.Errorf("%s %w than the one from %s", c.base, errOtherToken, c.tokenSource)
	case text != "":
		return fmt.Errorf("%s refuses: %s", c.base, text)
	}
	hint := "is this the management of a node?"
	if text := strings.TrimSpace(string(body)); text != "" && len(text) < 200 && text[0] != '<' {
		hint = text // for example, a message that the server requires TLS
	}
	return fmt.Errorf("%s%s answers %d %s: %s", c.base, path, status, http.StatusText(status), hint)
}

func read[T any](c *call, path string) (v T, body []byte, err error) {
	if body, err = c.ask(http.MethodGet, path, nil); err != nil {
		return v, nil, err
	}
	if err := json.Unmarshal(body, &v); err != nil {
		return v, nil, fmt.Errorf("%s%s gives an answer that this version doesn't understand: %w", c.base, path, err)
	}
	return v, body, nil
}

// show fetches path from the management API and prints the response. It prints JSON or YAML if the
// flags request that, and otherwise the table that tabulate fills.
func show[T any](c *call, path string, tabulate func(v T, t *table)) error {
	v, body, err := read[T](c, path)
	if err != nil {
		return err
	}
	return display(c, v, body, tabulate)
}

// display prints a response as [show] does. It calls tabulate only for a table, so a command's
// result must not depend on that call.
func display[T any](c *call, v T, body []byte, tabulate func(v T, t *table)) error {
	if c.json {
		return c.printBody(body)
	}
	t := table{wide: c.output == "wide"}
	tabulate(v, &t)
	return c.print(&t)
}

// showChanged sends form to path in a PUT request, and prints the response as [show] does.
func showChanged[T any](c *call, path string, form url.Values, tabulate func(v T, t *table)) error {
	body, err := c.ask(http.MethodPut, path, form)
	if err != nil {
		return err
	}
	if c.json {
		return c.printBody(body)
	}
	var v T
	if err := json.Unmarshal(body, &v); err != nil {
		return fmt.Errorf("%s gives an answer that this version doesn't understand: %w", c.base, err)
	}
	var t table
	tabulate(v, &t)
	return c.print(&t)
}

func (c *call) printBody(body []byte) error {
	if c.output == "yaml" {
		return printYAML(c.out, body)
	}
	var b bytes.Buffer
	if err := json.Indent(&b, bytes.TrimSpace(body), "", "  "); err != nil {
		return err
	}
	b.WriteByte('\n')
	_, err := c.out.Write(b.Bytes())
	return err
}

func (c *call) printValue(v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return c.printBody(body)
}
