// Package scan lets a reader bound one call of ReadJournal.Events, and lets Troupe's own journals
// report what the call has covered.
//
// A [Scan] travels in the context of the call, like an httptrace.ClientTrace. An optional interface
// wouldn't do: a journal that embeds a store and overrides Events would inherit the interface, and
// readers would bypass the override. Other journals ignore the Scan.
package scan
