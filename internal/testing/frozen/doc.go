// Package frozen lets a test check that a released interface stays compatible. The interface can
// consist of Go declarations, configuration keys, commands and flags, HTTP routes, or metrics.
//
// Each interface has a record: a file in the folder api with one line for each fact that a user's
// program can depend on. "make api" adds new lines to the records, and removes a line only if it is
// not part of the newest release, or if the file api/removed lists it. Tests that call [Check] must
// have "API" in their names so that "make api" runs them.
package frozen
