package unwrap

// Breakers returns the journal that was given to persistence.WithBreaker, whose result hides the journal's optional methods.
// A breaker changes neither the events nor where they are stored. J is persistence.Journal, which this package can't import.
func Breakers[J any](journal J) J {
	for {
		guarded, ok := any(journal).(interface{ JournalBehindBreaker() J })
		if !ok {
			return journal
		}
		journal = guarded.JournalBehindBreaker()
	}
}
