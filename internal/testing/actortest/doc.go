// Package actortest provides fixtures for the tests of package actor and its subpackages. Those
// tests can't assume that package testkit works, so these fixtures use no Troupe package other than
// actor.
package actortest
