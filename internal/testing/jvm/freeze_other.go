//go:build !unix

package jvm

import "errors"

// Freeze needs the signals of Unix.
func (p *Process) Freeze() error { return errors.ErrUnsupported }

// Thaw needs the signals of Unix.
func (p *Process) Thaw() error { return errors.ErrUnsupported }
