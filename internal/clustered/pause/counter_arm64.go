package pause

// counterWindow is 0.03 to 1.4 ms, because the virtual counter runs at 24 MHz to 1 GHz.
const counterWindow = 1 << 15

// counter returns the processor's virtual counter.
func counter() uint64
