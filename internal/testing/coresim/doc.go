// Package coresim has what the simulators of protocol cores share: virtual time and a lossy network.
// The same seed gives the same run.
//
// A protocol with timeouts runs in a [Loop], where messages take time. A protocol that must tolerate
// any order keeps its messages in a [Wire], which delivers them at random.
package coresim
