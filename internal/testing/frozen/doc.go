// Package frozen lets a test hold a released interface to its record in the folder api: Go
// declarations, configuration keys, commands and flags, HTTP routes, or metrics.
//
// A record has one line for each fact that a user's program can depend on. make api adds lines, and
// removes only lines that the newest release doesn't have. The tests that call [Check] have "API" in
// their names, which is how make api finds them.
package frozen
