// Package courier forwards the names that the tests of released versions of module examples import
// from this path, so that those versions work with a newer root module.
//
// Deprecated: The code is in internal/messaging/courier.
package courier
