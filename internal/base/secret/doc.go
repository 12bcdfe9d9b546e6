// Package secret generates unpredictable numbers for names that act as capabilities, such as the
// names of asks and of stream endpoints. Seeing some of the numbers doesn't help to predict the
// others.
package secret
