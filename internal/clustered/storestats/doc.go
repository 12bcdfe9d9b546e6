// Package storestats lists the stores of a node that provide statistics. The node adds its stores
// when it starts, and the management reads them whenever it collects metrics.
package storestats
