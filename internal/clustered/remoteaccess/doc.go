// Package remoteaccess gives a cluster access to the features of remoting that programs don't need.
package remoteaccess
