// Package clone makes deep copies of a program's values, including their unexported fields. Readers
// use it for the states that they hand out, and persistent entities for replies that must not change
// while later commands are decided. [Cloner] lists what a copy shares with its original. Package
// fidelity, which compares states, follows the same rules.
package clone
