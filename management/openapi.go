package management

import (
	_ "embed"
	"net/http"
)

// openAPI describes all requests but those of the dashboard. A test compares it with real
// answers.
//
//go:embed openapi.yaml
var openAPI []byte

func serveOpenAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/yaml")
	_, _ = w.Write(openAPI)
}
