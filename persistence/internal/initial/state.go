package initial

// State returns the state of a behaviour before its first event: the result of InitialState
// (persistence.Initializer), or else of Begin (persistence.Beginner), or else the zero S.
func State[S any](behaviour any) (state S) {
	switch b := behaviour.(type) {
	case interface{ InitialState() S }:
		return b.InitialState()
	case interface{ Begin() S }:
		return b.Begin()
	}
	return state
}
