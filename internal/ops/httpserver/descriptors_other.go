//go:build !unix

package httpserver

// descriptorLimit returns 0, because these systems have no limit that a process is likely to reach.
func descriptorLimit() int64 { return 0 }
