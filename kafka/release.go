package kafka

import rootmodule "github.com/troupe-go/troupe/internal/base/release"

// If this line doesn't compile, the program mixes releases of Troupe's modules. Update them together:
//
//	go get github.com/troupe-go/troupe/...@COMMIT
const _ = rootmodule.ModulesMustBeRelease012
