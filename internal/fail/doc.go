// Package fail has a typed constructor for each error that users see.
//
// An error is stored and sent as a code with named arguments, and package problem
// turns those into text. The constructors fix the arguments of each message, so
// that a caller cannot select the wrong one by omitting or misspelling a name.
package fail
