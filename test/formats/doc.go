// Package formats tests that stored and wire numbers never change their meaning.
//
// The file testdata/numbers.txt records every CBOR field number, key kind and enumeration value.
// After adding one, record it:
//
//	go test ./test/formats -update
//
// The flag only appends. To stop using a number, put "retired " in front of its line.
package formats
