package journals

// DeletionObserver is implemented by Troupe's own behaviours that must distinguish a deleted entity
// from one that has stored only bookkeeping records. Both recover to the initial state.
type DeletionObserver interface {
	// RecoveredDeletion is called just before the signal RecoveryCompleted, if the recovery has
	// replayed a deletion.
	RecoveredDeletion(Deletion)
}

// Deletion keeps an application's behaviour from implementing [DeletionObserver] by accident.
type Deletion struct{}
