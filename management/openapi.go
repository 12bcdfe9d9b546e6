package management

import (
	_ "embed"
	"net/http"
)

// openAPI is the OpenAPI specification of all routes except the dashboard's files. A test checks it
// against real responses.
//
//go:embed openapi.yaml
var openAPI []byte

func serveOpenAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/yaml")
	_, _ = w.Write(openAPI)
}
