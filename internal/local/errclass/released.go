package errclass

import "github.com/troupe-go/troupe/internal/failure/errclass"

// The classes that the released tests expect.
const (
	InDoubt   = errclass.InDoubt
	Permanent = errclass.Permanent
)

// Of returns the class of err.
func Of(err error) errclass.Class { return errclass.Of(err) }
