// Package baseline builds a program with the newest release of Troupe and with the working tree,
// for the tests of rolling updates. The release comes from the git history, at the commit in
// api/baseline.
package baseline
