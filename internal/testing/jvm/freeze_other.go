//go:build !unix

package jvm

import "errors"

// Freeze returns errors.ErrUnsupported, because suspending a process requires Unix signals.
func (p *Process) Freeze() error { return errors.ErrUnsupported }

// Thaw returns errors.ErrUnsupported, because resuming a process requires Unix signals.
func (p *Process) Thaw() error { return errors.ErrUnsupported }
