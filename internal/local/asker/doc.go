// Package asker serves the components that pass on messages for others, such as proxies and
// shards. When a message can't be delivered, a sender that waits for an answer gets the cause at
// once instead of a timeout.
package asker
