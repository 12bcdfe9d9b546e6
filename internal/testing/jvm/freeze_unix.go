//go:build unix

package jvm

import "syscall"

// Freeze suspends the server with SIGSTOP. Its connections stay open.
func (p *Process) Freeze() error { return p.process.Signal(syscall.SIGSTOP) }

// Thaw lets a frozen server continue.
func (p *Process) Thaw() error { return p.process.Signal(syscall.SIGCONT) }
