// Package terminal runs a program as several processes, as a user would in
// several terminals. So an example shows by itself what you can also try by hand.
//
// In the program that is started, [Open] starts processes of the same program, with the flags -name
// and -seeds. In each of these processes, [LeaveAtEOF] ends the process when its input is closed.
package terminal
