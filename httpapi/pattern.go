package httpapi

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// pattern is a parsed pattern of http.ServeMux. The mux checks the details of the syntax.
type pattern struct {
	text      string // the pattern as the mux receives it
	method    string
	path      string // the path in the syntax of OpenAPI
	wildcards []string
}

var (
	methods    = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}
	wildcard   = regexp.MustCompile(`\{([^{}]+)\}`)
	separators = regexp.MustCompile(`[^\pL\pN]+`)
)

func parsePattern(text string) (pattern, error) {
	words := strings.Fields(text)
	if len(words) != 2 || !slices.Contains(methods, strings.ToUpper(words[0])) || !strings.HasPrefix(words[1], "/") {
		return pattern{}, errors.New(`want GET, POST, PUT, PATCH or DELETE, and a path without a host, as in "POST /carts/{id}"`)
	}
	method, path := strings.ToUpper(words[0]), words[1]
	if strings.HasSuffix(path, "/") {
		return pattern{}, errors.New("a path that ends with a slash matches every path below it: remove the slash, or append {$}")
	}
	p := pattern{text: method + " " + path, method: method, path: strings.NewReplacer("{$}", "", "...}", "}").Replace(path)}
	for _, match := range wildcard.FindAllStringSubmatch(p.path, -1) {
		p.wildcards = append(p.wildcards, match[1])
	}
	return p, nil
}

// hasBody reports whether requests carry their input in a body. HTTP defines no meaning for the
// body of a GET or DELETE, and many clients can't send one.
func (p pattern) hasBody() bool { return p.method != http.MethodGet && p.method != http.MethodDelete }

// operationID returns the route's default name. It contains no Go name, so that renaming a type
// doesn't rename the methods of generated clients.
func (p pattern) operationID() string {
	words := strings.ToLower(p.method) + wildcard.ReplaceAllString(p.path, "by-$1")
	return strings.TrimSuffix(separators.ReplaceAllString(words, "-"), "-")
}
