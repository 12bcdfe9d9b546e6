//go:build !amd64 && !arm64

package pause

// counterWindow is 0 on processors whose counter isn't used, so every check reads the clocks.
const counterWindow = 0

func counter() uint64 { return 0 }
