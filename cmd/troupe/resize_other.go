//go:build !unix

package main

import "os"

// notifyResized does nothing on this platform. The full-screen display needs the command stty,
// which only Unix systems have.
func notifyResized(chan<- os.Signal) {}
