// Package fit divides the appends of Troupe's own components for journals that have limits of their own.
package fit
