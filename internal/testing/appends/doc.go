// Package appends helps tests to check that commands share appends; see
// [persistence.Config].CommandsPerAppend.
package appends
