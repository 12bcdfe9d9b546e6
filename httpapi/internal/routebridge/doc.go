// Package routebridge connects the routes of package httpapi with the internals of Troupe that they
// need, such as the readers of entities and the HTTP server. The tests of httpapi cover it.
package routebridge
