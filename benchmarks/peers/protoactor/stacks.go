package main

import (
	"runtime"
	"sync"
)

// enlargeNewStacks makes new goroutines begin with a stack of several kilobytes, as they do in a
// typical server. Proto.Actor starts a goroutine whenever an idle actor gets a message. If its stack
// is too small for the handler, growing it makes a round trip seven times as slow.
//
// Go sizes new stacks by the average that the garbage collector has last seen, so enlargeNewStacks
// leaves goroutines with deep stacks waiting until the process exits.
func enlargeNewStacks() {
	const goroutines = 100
	var waiting sync.WaitGroup
	waiting.Add(goroutines)
	never := make(chan int)
	for range goroutines {
		go func() {
			var frame [5 << 10]byte
			waiting.Done()
			frame[<-never]++ // with unknown indexes, the compiler can't remove the array
			runtime.KeepAlive(frame[<-never])
		}()
	}
	waiting.Wait()
	runtime.GC()
}
