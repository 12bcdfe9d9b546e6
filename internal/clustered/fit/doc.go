// Package fit helps Troupe's components to split a large append, for journals that limit the size
// of a write.
package fit
