// Package linkgraph finds the largest group of members that can all reach each other. The downing
// strategies choose the survivors with it, and the resolver uses it to tell which changes of a view
// matter. A member "counts" if it is active and has the strategy's role, if any; only these members
// add to the size of a group.
package linkgraph
