//go:build unix

package main

import (
	"os"
	"os/signal"
	"syscall"
)

// notifyResized arranges for a signal to be sent to resized whenever the terminal is resized.
func notifyResized(resized chan<- os.Signal) { signal.Notify(resized, syscall.SIGWINCH) }
