// Package meshtest runs whole appliances in one process, on a simulated network with simulated disks and in
// virtual time. [WithCluster] starts unpaired appliances, and the other With functions prepare common set-ups.
//
// Helpers that return no error fail the test instead.
package meshtest
