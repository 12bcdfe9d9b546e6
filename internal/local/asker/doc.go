// Package asker provides helpers for components that forward messages, such as proxies and shards.
// With them, an ask whose request can't be delivered fails at once with the cause, instead of
// timing out.
package asker
