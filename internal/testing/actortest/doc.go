// Package actortest has the fixtures that the tests of package actor and its subpackages share. They
// use nothing but package actor, unlike package testkit, which those tests can't presume to work.
package actortest
