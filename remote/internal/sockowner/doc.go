// Package sockowner asks the operating system which user holds the other end of a TCP connection
// within one machine. Only Linux answers.
//
// The kernel reports users as the calling process sees them, so one user is recognised across user
// namespaces. All users that the caller's namespace doesn't map appear as one, normally 65534. A
// process that itself has that id in such a namespace can't tell them from its own user.
package sockowner
