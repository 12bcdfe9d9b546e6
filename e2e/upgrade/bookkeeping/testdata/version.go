package main

// This file replaces ../version.go in the build with the release.

import "context"

// rememberCommands must be set, because release 0.10 otherwise ignores the ids of commands.
const rememberCommands = 100

// Growing is the state of the entity type growing.
type Growing struct{ List List }

func (g Growing) plus(added List) Growing { return Growing{g.List.plus(added)} }
func (g Growing) view() View              { return g.List.view() }

// The release's program sends no digests.
func withRequest(ctx context.Context, _ Change) context.Context { return ctx }

func isReused(error) bool { return false }
