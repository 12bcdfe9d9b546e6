// Package config loads Troupe's config structs from a YAML file and from environment variables.
//
// Call [Load], override any fields in code, and start the system and the cluster with the fields of
// [Config]. The order of precedence, from lowest to highest, is: the struct's values before Load,
// the file, the environment, and the program's changes after Load.
//
// Embed Config in a struct of your own to keep the program's settings, or the settings of further
// packages such as ddata, in the same file. Fields of basic types, [time.Duration], structs,
// slices, maps and types that implement [encoding.TextUnmarshaler] can be set.
//
// The file reference.yaml in this package lists all keys with their defaults and comments.
//
// # Guarantees
//
//   - All errors are reported together, each with its file and line: unknown keys (with the most
//     similar known key), wrong types and units, and values out of range.
//   - The structs define the settings. A field that is added to a struct can immediately be set
//     from files and environment variables.
//   - A value means the same in a file, an environment variable and a secret file. Ambiguous values
//     are rejected.
//   - Secrets never appear in errors. The configuration file doesn't contain them either: it names
//     the file or environment variable that holds each secret.
package config

// Design
//
// The package derives the configuration keys from the config structs by reflection, so there is no
// separate schema to maintain. Its other aim is to trace each error to the line or variable that
// caused it. Loading has four steps:
//
//  1. A document parses the YAML file into a tree of values, and expands ${NAME} references. Each
//     value records its source and line.
//  2. decoder.override merges the TROUPE_ environment variables into that tree.
//  3. The decoder walks the tree and the destination struct together. It records each field that it
//     sets as a leaf, and collects errors instead of stopping at the first.
//  4. After decoding a struct, the decoder validates it. Validation errors are plain text, so the
//     decoder finds the responsible leaf by experiment: it changes one leaf at a time until the
//     error disappears. Load ignores errors that no leaf causes, because the program may still set
//     more fields. Check reports those too.
//
// Interfaces, secrets and TLS configs aren't plain data. For these types the catalog lists one or
// more forms. A form consists of a plain type that is written in the file, and a conversion to the
// field's type.
//
// Each call of Load uses its own decoder on one goroutine, so there are no locks. The decoder's
// errors must be returned through decoder.report, which removes secrets from them.
//
// Start reading with load.go, then decode.go and form.go.
