//go:build race

package recycle

// overwrites is set if [Put] destroys the content of each buffer.
const overwrites = true
