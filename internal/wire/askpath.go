package wire

import "strings"

// TempPath is the path prefix of temporary receivers, which can be sent messages but aren't actors.
// If such a receiver accepts more than one message, its name starts with LastingMark. All other
// temporary receivers are asks.
const (
	TempPath    = "/temp/"
	LastingMark = "~"
)

// EndedTempID is the id in the ref of a temporary receiver that ended before it was given a number.
const EndedTempID = ^uint64(0)

const base36 = "0123456789abcdefghijklmnopqrstuvwxyz"

// digitPairs holds the two base-36 digits of each number below 36².
var digitPairs = func() (pairs [36 * 36][2]byte) {
	for n := range pairs {
		pairs[n] = [2]byte{base36[n/36], base36[n%36]}
	}
	return pairs
}()

// AppendAskPath appends the path of the ask with the number n: TempPath, followed by n in base 36.
// It avoids package strconv, which divides by a variable base and is several times slower.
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

// IsAskPath reports whether path belongs to an ask. An ask receives only one answer, so its path
// isn't worth caching.
func IsAskPath[P string | []byte](path P) bool {
	const n = len(TempPath) // a constant length lets the compiler compare without a call
	return len(path) >= n && string(path[:n]) == TempPath && (len(path) == n || path[n] != LastingMark[0])
}

// DescribeTemp returns words for the ref with the given address, path and id, such as "an ask on
// 10.0.0.1:2551 that has ended", or "" if the ref's own text is more useful. It describes all asks,
// because the number in an ask's path is random and identifies nothing that a reader could look up.
// The same goes for any temporary receiver whose id is [EndedTempID].
func DescribeTemp(addr, path string, id uint64) string {
	var text string
	switch {
	case IsAskPath(path):
		text = "an ask"
	case strings.HasPrefix(path, TempPath) && id == EndedTempID:
		text = "a temporary receiver"
	default:
		return ""
	}
	if addr != "" {
		text += " on " + addr
	}
	if id == EndedTempID {
		text += " that has ended"
	}
	return text
}
