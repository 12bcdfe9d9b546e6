package main

// Growing is the state of the entity type growing. The release's program lacks the field Count.
type Growing struct {
	List  List
	Count int // number of events
}

func (g Growing) plus(added List) Growing { return Growing{g.List.plus(added), g.Count + 1} }
func (g Growing) view() View              { return View(g) }
