//go:build root

package drills

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var snapshotName = regexp.MustCompile(`\d{8}T\d{6}(\.\d+)?Z`)

// checkNothingVanished looks for each good file in its live subvolume, and then where the output pointed.
func (d *drill) checkNothingVanished() {
	var losses []string
	for _, s := range d.subvolumes {
		missing := s.files
		for _, search := range []func(*subvolume) []string{d.liveFiles, d.filesInNamedSnapshots, d.filesFromPrintedRestores} {
			if len(missing) > 0 {
				missing = without(missing, search(s))
			}
		}
		if len(missing) > 0 {
			losses = append(losses, fmt.Sprintf("%s lacks %d of %d files, such as %s", s.name(), len(missing), len(s.files), missing[0]))
			d.noteWhereabouts(missing[0])
		}
	}
	if len(losses) > 0 {
		d.fail(nothingVanishes, "%s; no output leads to them", strings.Join(losses, "; "))
	}
}

// noteWhereabouts adds to the transcript the copies of a file and the records of all replicas. The disks are gone after the drill.
func (d *drill) noteWhereabouts(file string) {
	d.note("after the damage, %s was at %v", file, d.survivors[file])
	for _, k := range d.disks {
		if k.dir == "" {
			continue
		}
		files := d.readTree(k.dir)
		for _, path := range slices.Sorted(maps.Keys(files)) {
			if filepath.Base(path) == file {
				d.note("%s has %d bytes in %s", k.label, len(files[path]), path)
			} else if filepath.Base(path) == "snapshot.json" {
				d.note("%s has %s: %s", k.label, path, strings.Join(strings.Fields(files[path]), " "))
			}
		}
	}
}

func (d *drill) liveFiles(s *subvolume) []string {
	name, exists := s.nameOn(d.live)
	if !exists {
		return nil
	}
	return d.readTree(d.live.path(name)).goodFiles()
}

// filesInNamedSnapshots restores a subvolume from each snapshot that a data command named,
// as docs/reference/recovery.md describes.
// Other commands name snapshots without suggesting that they have files which the share lacks.
func (d *drill) filesInNamedSnapshots(s *subvolume) []string {
	var snapshots, files []string
	for _, r := range d.outputs {
		if slices.Contains(dataCommands, r.args[0]) {
			snapshots = append(snapshots, snapshotName.FindAllString(r.output(), -1)...)
		}
	}
	slices.Sort(snapshots)
	for _, snapshot := range slices.Compact(snapshots) {
		for _, name := range s.names {
			dir, err := os.MkdirTemp(d.live.config.Dir, "restored") // which it also sees from a system disk
			d.must(err)
			d.live.run("restore", name, "--at", snapshot, "--to", dir+"/")
			files = append(files, d.readTree(dir).goodFiles()...)
		}
	}
	return files
}

// pastePrintedRestores runs each command that the output offered to restore something beside the shares.
func (d *drill) pastePrintedRestores() {
	for _, r := range d.outputs {
		for _, h := range parseHints(r.appliance.name, strings.Split(r.output(), "\n")) {
			isDone := slices.ContainsFunc(d.outputs, func(earlier result) bool { return slices.Equal(earlier.args, h.args) })
			isNewRestore := restoreDestination(h.args) != "" && !isDone
			if a := d.applianceFor(h); a != nil && isNewRestore {
				d.try(a, h.args...)
			}
		}
	}
}

func (d *drill) filesFromPrintedRestores(*subvolume) []string {
	d.pastePrintedRestores()
	var files []string
	for _, r := range d.outputs {
		if r.ok() {
			files = append(files, d.filesRestoredBy(r.appliance, r.args)...)
		}
	}
	return files
}

func (d *drill) filesRestoredBy(a *appliance, args []string) []string {
	destination := restoreDestination(args)
	if destination == "" {
		return nil
	}
	if !filepath.IsAbs(destination) {
		destination = a.path(destination)
	}
	return d.readTree(destination).goodFiles()
}

// restoreDestination returns the share or path that a restore creates, or "" for any other command.
func restoreDestination(args []string) string {
	i := slices.IndexFunc(args[:len(args)-1], func(arg string) bool { return arg == "--as" || arg == "--to" })
	if i < 0 || !slices.Contains(args, "restore") {
		return ""
	}
	return args[i+1]
}
