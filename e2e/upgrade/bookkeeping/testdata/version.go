package main

// This file replaces ../version.go in the build with the release.

// Growing is the state of the entity type growing.
type Growing struct{ List List }

func (g Growing) plus(added List) Growing { return Growing{g.List.plus(added)} }
func (g Growing) view() View              { return g.List.view() }
