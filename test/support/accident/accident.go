// Package accident makes shell scripts that delete and move the files of a folder at random, over several runs.
package accident

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// DescribeTree prints each path with its owner and mode, and each file with its content, time and number of names.
const DescribeTree = `find . -mindepth 1 -type d -printf '%p %U %m\n' -o \
	-type f -printf '%p %U %m %n %T@ ' -exec cat {} ';' | sort | tr ' ' :`

// Accident empties the folder d in part. Its moves lead into the folder elsewhere.
type Accident struct {
	Setup string
	Steps []Step // a run belongs before each
}

// Step is the change between two runs.
type Step struct {
	Script string
	Moves  string // the part of Script that a restore must not reverse
}

// New returns the accident for a seed.
func New(seed uint64) Accident {
	random := rand.New(rand.NewPCG(seed, 0))
	dirs := []string{"d", "d/a", "d/a/deep", "d/a/deep/er", "d/b", "d/b c"}
	a := Accident{Setup: "mkdir elsewhere"}
	var movable, files []string
	for i, dir := range dirs {
		a.Setup += fmt.Sprintf("; mkdir -m 7%d0 '%s'; chown %d '%[2]s'; echo stays >'%[2]s/last'", i, dir, 100+i)
	}
	for i := range 40 {
		name := fmt.Sprint(dirs[random.IntN(len(dirs))], "/file", i)
		a.Setup += fmt.Sprintf("; echo %d >'%s'; chown %[1]d '%[2]s'", i, name)
		files = append(files, name)
		if random.IntN(5) > 0 {
			movable = append(movable, name)
			continue
		}
		link := fmt.Sprint(dirs[random.IntN(len(dirs))], "/link", i)
		a.Setup += fmt.Sprintf("; ln '%s' '%s'", name, link)
		files = append(files, link)
	}
	random.Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
	for run := range slices.Chunk(files[:36], 9) {
		step := Step{Script: "true", Moves: "true"}
		for _, name := range run {
			if !slices.Contains(movable, name) || random.IntN(3) > 0 {
				step.Script += "; rm '" + name + "'"
				continue
			}
			move := fmt.Sprintf("; mv '%s' elsewhere", name)
			step.Script += move
			step.Moves += move
		}
		a.Steps = append(a.Steps, step)
	}
	return a
}
