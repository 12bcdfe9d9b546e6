package concurrent

// List is a doubly linked list whose elements are fields of the caller's own structs, so that,
// unlike container/list, it never allocates. The caller guards the list and its elements with a
// lock. Only [PushBack] and [Remove] may change the links.
type List[T any] struct {
	Front, Back *Element[T] // both are nil if the list is empty
}

// Element holds a value, and links it into at most one [List].
type Element[T any] struct {
	Value      T
	Prev, Next *Element[T] // nil at the ends of the list, and outside a list
}

// PushBack appends e, which must not be in a list, to l.
func PushBack[T any](l *List[T], e *Element[T]) {
	e.Prev = l.Back
	if l.Back == nil {
		l.Front = e
	} else {
		l.Back.Next = e
	}
	l.Back = e
}

// Remove unlinks e from l, which must contain it. The element keeps its value, and may be reused.
func Remove[T any](l *List[T], e *Element[T]) {
	if e.Prev == nil {
		l.Front = e.Next
	} else {
		e.Prev.Next = e.Next
	}
	if e.Next == nil {
		l.Back = e.Prev
	} else {
		e.Next.Prev = e.Prev
	}
	e.Prev, e.Next = nil, nil
}
