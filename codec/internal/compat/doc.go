// Package compat has only tests. They check that the codec still reads the payloads that earlier
// releases have stored, in both dialects, and that it writes the same bytes as before.
//
// The samples contain actor references, so the tests import package actor. If they were in the
// folder of package codec, Go would compile actor a second time for them. They also register
// msgpack extensions for the whole process, so they don't share a test program with other packages.
package compat
