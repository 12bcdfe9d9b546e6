package multinode

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOutputIsBounded(t *testing.T) {
	s := newStream("a")
	readLines(strings.NewReader("first\n"+strings.Repeat("x", 2*maxOutput)+"\nlast\n"), s.add)
	lines, dropped := s.kept()
	require.LessOrEqual(t, len(textOf(lines)), maxOutput)
	require.Positive(t, dropped)
	found, _ := s.take(regexp.MustCompile("^(first|last)"))
	require.Equal(t, "last", found)
	require.Contains(t, mergedLog(s, nil), "earlier lines of a were dropped")
}

func TestEqualStacksArePrintedOnce(t *testing.T) {
	const waiting = "runtime.gopark(0x0?)\n\truntime/proc.go:460 +0xce fp=0x1\nmain.(*shop).pay(0xc0, {0x1, 0x2})\n\tshop.go:12 +0x1d fp=0x2\n\n"
	dump := "SIGQUIT: quit\n\ngoroutine 2 gp=0x1 m=nil [force gc (idle)]:\nruntime.gopark(0x0?)\n\truntime/proc.go:460 +0xce\n\n" +
		"goroutine 7 gp=0x2 m=nil [chan receive, 2 minutes]:\n" + waiting + "goroutine 8 gp=0x3 m=nil [chan receive] {worker: 8}:\n" + waiting
	require.Equal(t, "2 × goroutine [chan receive]:\n    main.(*shop).pay  shop.go:12\n", condense(dump))
}
