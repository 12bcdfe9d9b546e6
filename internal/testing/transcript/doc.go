// Package transcript runs protocol tests that can be read as a story: a script of commands,
// each followed by the output that it must produce.
//
// A script is a file in testdata. Comments begin with #. A command is one line of words; a word
// of the form key=value is a named argument. Its output follows, indented by a tab:
//
//	# The majority downs the minority.
//	partition a,b c
//	advance 7s
//		a: down others [c]
//
// To add a test, write only the commands, run the package's tests with -rewrite, and review the
// output that the flag has written into the file.
package transcript
