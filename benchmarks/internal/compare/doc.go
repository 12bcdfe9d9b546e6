// Package compare measures contenders against each other: each run takes place in fresh
// processes of the same program, the contenders take turns, and a table shows their
// medians and ratios.
package compare

// Reading order: program (flags and progress), process, usage, compare, table.
