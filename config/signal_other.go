//go:build !unix

package config

import "syscall"

// signals lists the signals that a setting may name. It is empty, because only Unix has signals for
// application-defined purposes.
var signals = map[string]syscall.Signal{}
