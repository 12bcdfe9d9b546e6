// Package migration decides which schema migrations a database needs. The SQL stores share it; each
// store reads its own [State] and runs the scripts.
//
// Migrations follow the expand-then-contract pattern. A database has two records of them:
//
//   - The version table lists the [Base] and [Contract] scripts that were applied. Every release
//     refuses a database whose highest version it doesn't know.
//   - The checksum table lists all scripts that were applied. An [Expand] script appears only there, so
//     an earlier release still opens the database.
//
// CONTRIBUTING.md explains how to add a migration.
package migration
