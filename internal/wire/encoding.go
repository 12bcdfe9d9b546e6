package wire

// The ids of the encodings that are built into package codec. They never change. The id 5 is
// codec.IDProtobuf.
const (
	EncodingWire    uint32 = 1 // the type's AppendWire and DecodeWire methods
	EncodingBinary  uint32 = 2 // encoding.BinaryAppender and encoding.BinaryUnmarshaler
	EncodingMsgpack uint32 = 3
	EncodingBasic   uint32 = 4 // the encoding of basic types such as string and int
	EncodingJSON    uint32 = 6
	EncodingRaw     uint32 = 7
)
