package main

var overload = area{
	name:   "overload",
	checks: []check{scenarios(100, "TestAllComponentsSurviveFaultsAndARollingUpdate")},
	mutants: []mutant{{
		name: "own-messages-are-shed", file: "internal/load/overload/own.go",
		old:    `return msg != nil && isOwn(`,
		new:    `return false && isOwn(`,
		breaks: "a burst drops the runtime's own messages",
	}},
}
