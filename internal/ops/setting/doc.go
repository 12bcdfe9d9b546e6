// Package setting is about settings outside of Go: what they are called, how people write them,
// and how nodes compare them.
//
// [Key] says how the fields of config structs are called in configuration files, and where a
// running node shows its configuration.
//
// Files, variables and flags share the parsers, such as [ParseDuration] and [Addresses], so a value
// means the same in all of them.
//
// Between nodes a setting travels as text. Release 0.2 compares that text, so the text of a
// value never changes. One value may still have several texts, and there are two ways to tell:
//
//   - The text of a downing strategy is parsed; see [Same].
//   - A declaration carries the normalized value under a second key; see [ValueKey].
package setting

// Read key.go, text.go, quantity.go, file.go, setting.go, strategy.go.
