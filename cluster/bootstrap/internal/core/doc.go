// Package core decides how a node gets into a cluster: through members that it has found,
// or by forming a new one. It is a value without clock, lock or network; package bootstrap
// carries out its decisions.
//
// # Why there is only one cluster
//
// Nodes may find different contact points, so each tells the others which ones it knows,
// and under which one it is reached itself. A node forms a cluster only after it has known
// the same contact points for the stable margin, all of them have answered lately, none is
// in a cluster, and none of the nodes has a lower address.
//
// Suppose that two nodes, A and then B, form clusters after each found more than half of
// all nodes. Then there is a node C that both have asked. A has asked C since the beginning
// of its margin, so C knows A, and has told B before B's last question to C. B has then
// asked A, too, and either A was in its cluster already, or A has heard of B. In both cases
// one of them knew of a lower address or of a cluster, and didn't form one. This needs a
// margin of at least twice the age that an answer may have.
//
// Nodes that are replaced forget what they knew. So the members of a cluster that is smaller
// than required to form one go on asking their contact points, which makes them known. They
// must find a new node, or be found by one, within the stable margin.
package core
