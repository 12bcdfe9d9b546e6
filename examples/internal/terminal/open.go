package terminal

// Terminals are processes that form a cluster.
type Terminals []*Terminal

// Open starts a process for each name, with the flags -name and -seeds. Each has to print "node at"
// and its address when it has joined.
func Open(names ...string) (Terminals, error) {
	var all Terminals
	seed := ""
	for _, name := range names {
		t, err := Start(name, "-name", name, "-seeds", seed)
		if err == nil {
			all = append(all, t)
		}
		if err == nil && seed == "" {
			seed, err = t.Line(`^node at (\S+)`)
		}
		if err != nil {
			all.Close()
			return nil, err
		}
	}
	for _, t := range all[1:] {
		if _, err := t.Line(`^node at`); err != nil {
			all.Close()
			return nil, err
		}
	}
	return all, nil
}

// Close kills all processes. To leave the cluster in order would take longer, and longer still if a
// process was killed before.
func (all Terminals) Close() {
	for _, t := range all {
		_ = t.cmd.Process.Kill() // it may be over
		<-t.over
	}
}
