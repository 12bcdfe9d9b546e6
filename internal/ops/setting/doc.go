// Package setting handles the textual form of settings: it names their keys, parses their values,
// and compares them between nodes.
//
// [Key] converts the name of a config struct's field to the key that is used in configuration
// files, and in a running node's report of its configuration. [EnumNames] does the same for the
// values of enumerations.
//
// Files, environment variables and flags share the parsers, such as [ParseDuration] and
// [Addresses], so a value means the same in all of them. [ReadText] reads the text files that
// users supply, so that all of those may have the same encodings.
//
// Nodes exchange settings as text, also between releases, so the way in which a value is formatted
// must not change. Different texts may still mean the same value. Nodes recognise that in two ways:
//
//   - They parse the text of a downing strategy; see [Same].
//   - A component's declaration carries the normalized value under a second key; see [ValueKey].
package setting

// Design
//
// The package consists of stateless functions in two independent groups. The parsers in text.go and
// quantity.go accept the spellings that people know from other tools, but reject those with two
// possible meanings, such as "MB". The comparison in setting.go and strategy.go keeps nodes from
// rejecting each other over settings that differ only in their formatting.
//
// Start reading with text.go, then setting.go.
