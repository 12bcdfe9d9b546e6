package journals

// UnwrapBreakers returns journal without the circuit breakers that persistence.WithBreaker has
// wrapped around it, which hide its optional methods. Unwrapping is safe because a breaker changes
// neither the events nor where they are stored. J is persistence.Journal, which this package can't
// import.
func UnwrapBreakers[J any](journal J) J {
	for {
		guarded, ok := any(journal).(interface{ JournalBehindBreaker() J })
		if !ok {
			return journal
		}
		journal = guarded.JournalBehindBreaker()
	}
}
