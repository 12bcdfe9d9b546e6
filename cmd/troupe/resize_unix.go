//go:build unix

package main

import (
	"os"
	"os/signal"
	"syscall"
)

// hasFullScreen reports whether "troupe top" can take over a terminal on this platform.
const hasFullScreen = true

// notifyResized arranges for a signal to be sent to resized whenever the terminal is resized.
func notifyResized(resized chan<- os.Signal) { signal.Notify(resized, syscall.SIGWINCH) }
