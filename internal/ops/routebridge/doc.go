// Package routebridge gives module httpapi the few internals of Troupe that it needs. Every name in
// an internal package that a published module imports must stay compatible, so httpapi imports only
// this package, and the packages behind it remain free to change. The tests of httpapi cover it.
package routebridge
