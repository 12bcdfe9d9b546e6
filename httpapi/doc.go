// Package httpapi exposes commands and states as a JSON API over HTTP, and describes that API in an
// OpenAPI 3.1 document. It is a separate module, so programs that don't use it link nothing of it.
//
//	return httpapi.Serve(n, httpapi.Config{Statuses: statuses}, func(api *httpapi.API) {
//		httpapi.Command[Bid](api, "POST /auctions/{id}/bids", auctions, httpapi.Set("Bidder", userOf))
//		httpapi.State(api, "GET /auctions/{id}", reader)
//		httpapi.Live(api, "GET /auctions/{id}/live", reader)
//	})
//
// [Command] sends to an entity, [Call] sends to a singleton or to workers, and [Func] calls a
// function. [State] and [Live] read stored states. Nothing is exposed without such a declaration.
// [Mount] adds the routes to your own http.ServeMux, and [Describe] returns the document without a
// node. The guide docs/guides/http-api.md has a complete program, and docs/reference/http-api.md
// lists the options, the struct tags and the error responses. docs/guides/browsers.md covers CORS
// and cookies.
package httpapi

// # Design
//
// A declaration examines the Go types once, and builds a route (declaration.go).
// The generic functions only supply those types and one closure, so they add little code to the
// user's package. Routes are immutable once they are mounted, and requests share no lock. The
// clients of a Live route may share the encoding of a state, which is never changed (frames.go).
//
// Each field of a command has one source: the body, a parameter, or the server (input.go). The body
// is decoded into a separate struct that has only the fields that clients may set, so that no
// spelling of a name can reach another field. A request is authorized, validated and decoded
// completely before anything is sent.
//
// The library huma generates the schemas, checks strings and numbers, and encodes the document.
// schema.go corrects the schemas where they would differ from encoding/json. Routes are plain
// http.Handlers instead of huma operations, because an operation needs its input as a compile-time
// type, whereas the fields that a client may set differ from route to route.
//
// An entity's id has one spelling (entityid.go and spelling.go). A request with an idempotency key
// carries a digest of its content, so that an entity refuses the key for another request
// (requesttext.go).
//
// The document depends only on the declarations, never on the node, so that Describe returns the
// document that is served. That is why error codes need the option DocErrors (codes.go).
//
// Read route.go first, and then input.go, decode.go and checker.go.
