package pause

// counterWindow is 0.5 to 2 ms, because the time-stamp counter runs at 1 to 4 GHz.
const counterWindow = 1 << 21

// counter returns the processor's time-stamp counter.
func counter() uint64
