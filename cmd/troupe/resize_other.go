//go:build !unix

package main

import "os"

// hasFullScreen is false because a console of Windows may print escape sequences instead of obeying
// them, and sends no signal when it is resized.
const hasFullScreen = false

// notifyResized does nothing on this platform.
func notifyResized(chan<- os.Signal) {}
