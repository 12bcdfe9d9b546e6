// Package secret makes the random numbers in names that act as permissions, such as those of asks and of
// stream endpoints. Whoever has seen some of the numbers can't predict the next.
package secret
