//go:build unix

package config

import "syscall"

// signals lists the signals that a setting may name: those that are free for application-defined
// purposes.
var signals = map[string]syscall.Signal{"SIGHUP": syscall.SIGHUP, "SIGUSR1": syscall.SIGUSR1, "SIGUSR2": syscall.SIGUSR2}
