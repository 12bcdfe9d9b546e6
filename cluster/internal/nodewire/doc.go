// Package nodewire encodes nodes in the messages of the cluster's internal protocols.
package nodewire
