// Package config fills the config structs of Troupe from a YAML file and from environment
// variables.
//
//   - Whatever is wrong is reported, all of it at once: unknown keys with the nearest known one,
//     wrong types and units, values out of range, each with its file and line.
//   - There is one set of settings, that of the structs. A field that is added to one of them
//     can be set by files and variables, too.
//   - A value means the same in a file, a variable and a secret file. What is ambiguous is refused.
//   - Secrets are never in the file, which only says where they are, and never in an error.
//
// Call [Load], change what your program knows better, and start the system and the cluster with
// the fields of [Config]. Later settings win: those that the struct had before Load, those of
// the file, of the environment, and those that the program makes afterwards.
//
// Embed Config in a struct of your own to have the program's settings, or those of further
// packages such as ddata, in the same file. Fields of basic types, [time.Duration], structs,
// slices, maps and whatever implements [encoding.TextUnmarshaler] can be set.
//
// reference.yaml, beside this file, has all keys with their defaults and comments.
//
// Reading order: config, entities (a section for each type), value, yaml, expand (${NAME}), variable
// (the environment), field (which keys there are), form (interfaces and what else isn't plain data),
// secret, decode, scalar, list, signal_unix and signal_other, check (ranges), start (what [Check]
// adds), problem, redact.
package config
