package wire

// LargeValueMax is the size limit of every type within [LargeValues], in bytes.
const LargeValueMax = 64 << 20

// LargeValues wraps the System of a codec.Scope for a value that isn't sent as a message, such as a
// warm state. Registry.Append and Registry.Read unwrap it, and raise the codec.MaxSize of the value
// and of everything nested in it to [LargeValueMax]. Applications can't import this type, so the
// limits of their messages always hold.
type LargeValues struct{ System any }
