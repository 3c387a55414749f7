package main

import "github.com/urfave/cli/v2"

// defineTrue returns a flag that is on unless it is given as --NAME=false.
func (f boolFlag) defineTrue(usage string) *cli.BoolFlag {
	defined := f.define(usage + "; on unless you give --" + f.name() + "=false")
	defined.Value = true
	return defined
}
