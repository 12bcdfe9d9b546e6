// Package config loads Troupe's config structs from a YAML file and from environment variables.
//
//   - All errors are reported together: unknown keys with the closest known key, wrong types and
//     units, values out of range, each with its file and line.
//   - The structs define the settings. A field that is added to a struct can immediately be set
//     from files and variables.
//   - A value means the same in a file, a variable and a secret file. Ambiguous values are refused.
//   - Secrets never appear in errors or in the file, which only says where to find them.
//
// Call [Load], override any fields in code, and start the system and the cluster with the fields of
// [Config]. The order of precedence, from lowest to highest, is: the struct's values before Load,
// the file, the environment, and the program's changes after Load.
//
// Embed Config in a struct of your own to have the program's settings, or the settings of further
// packages such as ddata, in the same file. Fields of basic types, [time.Duration], structs,
// slices, maps and types that implement [encoding.TextUnmarshaler] can be set.
//
// reference.yaml, beside this file, has all keys with their defaults and comments.
package config

// Reading order: config, load, entities (a section for each type), value, yaml, expand (${NAME}), variable
// (the environment), field (which keys there are), form (interfaces and what else isn't plain data),
// secret, decode, scalar, list, signal_unix and signal_other, check (ranges), start (what [Check]
// adds), problem, redact.
