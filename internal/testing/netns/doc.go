// Package netns creates Linux network namespaces for tests.
//
// A namespace has no name and no mount, so nothing of it remains after the process that created
// it, and the processes in it, have ended. The package changes nothing in the namespace of the
// machine. It needs the capability CAP_SYS_ADMIN and the program ip; on other systems [New] returns
// an error.
package netns
