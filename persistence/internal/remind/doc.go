// Package remind connects event-sourced actors with package reminder, which is in a higher layer.
// Programs can pass a [Handle] on, but can't implement or call what is in it.
package remind
