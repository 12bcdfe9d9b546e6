package wire

// TempPath begins the paths of receivers that have an address but are not actors. If one
// takes more than one message, its name begins with LastingMark. The others are asks.
const (
	TempPath    = "/temp/"
	LastingMark = "~"
)

const base36 = "0123456789abcdefghijklmnopqrstuvwxyz"

// digitPairs has the two digits of each number below 36².
var digitPairs = func() (pairs [36 * 36][2]byte) {
	for n := range pairs {
		pairs[n] = [2]byte{base36[n/36], base36[n%36]}
	}
	return pairs
}()

// AppendAskPath appends the path of the ask that has the number n: the number in base 36.
// Package strconv would divide by a variable, which takes several times as long.
func AppendAskPath(b []byte, n uint64) []byte {
	const six = 36 * 36 * 36 * 36 * 36 * 36 // six digits fit into 32 bits
	text := [13]byte{base36[n/six/six]}
	putSixDigits((*[6]byte)(text[1:]), uint32(n/six%six))
	putSixDigits((*[6]byte)(text[7:]), uint32(n%six))
	at := 0
	for at < len(text)-1 && text[at] == '0' {
		at++
	}
	return append(append(b, TempPath...), text[at:]...)
}

func putSixDigits(text *[6]byte, n uint32) {
	const two = 36 * 36
	*(*[2]byte)(text[0:]) = digitPairs[n/two/two]
	*(*[2]byte)(text[2:]) = digitPairs[n/two%two]
	*(*[2]byte)(text[4:]) = digitPairs[n%two]
}

// IsAskPath reports whether a path belongs to an ask, which takes one answer and is then
// gone, so it is hardly worth caching.
func IsAskPath(path string) bool {
	const n = len(TempPath) // a constant length lets the compiler compare without a call
	return len(path) >= n && path[:n] == TempPath && (len(path) == n || path[n] != LastingMark[0])
}
