// Package btrfstest provides helpers for testing btrfs replication.
//
// [NewPool] creates a real pool on a loop device. [Mutate] makes random changes of every kind to a
// tree, and [Digest] summarizes a tree without sharing code with the receiver. [Fake] is an
// in-memory pool, and [Suite] checks that it behaves like a real one. Only tests import this
// package.
package btrfstest
