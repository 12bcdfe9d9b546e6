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
//
// # Formats
//
// These formats of a string are checked, with the following known differences from JSON Schema:
//
//   - date, ipv4, json-pointer and relative-json-pointer have none.
//   - uuid accepts a UUID without hyphens, in braces or as a URN, except in a path, where it may be
//     part of an entity's id. The field receives the client's spelling.
//   - date-time and time refuse leap seconds and a lower-case t or z, and accept 1:00:00,5+24:00. A
//     time needs no offset.
//   - email and idn-email refuse "a b"@c.d. Both accept non-ASCII addresses, and domains such as
//     b=c.
//   - hostname and idn-hostname refuse all non-ASCII names, and don't check Punycode.
//   - ipv6 refuses ::ffff:192.168.0.1, and accepts a zone, as in fe80::1%eth0.
//   - uri, iri, uri-reference and iri-reference accept spaces, < and non-ASCII characters.
//   - uri-template refuses a variable in the host, and checks only that braces close and aren't
//     empty.
//   - regex has Go's syntax, without lookahead or backreferences.
//   - ip and date-time-http aren't in the standard. They accept any IP address, and a time as in
//     HTTP headers.
//
// OpenAPI's formats, such as password, byte and int64, only describe a value. The declaration fails
// for any other format, including duration.
//
// # Spellings
//
//   - A time.Time may have a space instead of the T, and an offset such as +0100 or +01. Strings
//     with a time format are strict, because your code parses them.
//   - A string with format:"email" or "idn-email" is trimmed before its constraints are checked.
//   - Times and addresses within the schema of a huma.SchemaProvider may need their standard
//     spelling.
//   - multipleOf is exact for integers. Otherwise it tolerates a float's rounding error, as in
//     0.30000000000000004.
//   - uniqueItems compares numbers, texts and times by their decoded values, so 1 equals 1.0, and
//     an absent field equals its default. Map keys, bytes and types that decode themselves are
//     compared by their JSON, so a UUID in capitals differs from the same one in lower case. An
//     absent struct differs from {}.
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
// schema.go corrects the schemas where they would differ from encoding/json, whose rules it takes from
// package jsonrules. Routes are plain http.Handlers
// instead of huma operations, because an operation needs its input as a compile-time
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
