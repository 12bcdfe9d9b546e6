// Package baseline builds a program with a release of Troupe and with the working tree, for the
// tests of rolling updates. The release comes from the git history, by default at the commit in
// api/baseline, which is the newest release. [Await] polls the processes that such a test has started.
package baseline
