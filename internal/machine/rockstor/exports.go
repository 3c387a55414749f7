package rockstor

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Export is an entry with which Rockstor serves a share.
type Export struct {
	Protocol string   // "Samba" or "NFS"
	Name     string   // the section of smb.conf, or the exported path
	Settings []string // the lines of that section, or the clients with their options
}

// Exports returns the exports of a share and of its folders, from the files that Rockstor writes below root. If one file
// cannot be read, it returns the exports of the other with the error.
func Exports(root fs.FS, share string) ([]Export, error) {
	samba, sambaErr := configLines(root, "etc/samba/smb.conf")
	nfs, nfsErr := configLines(root, "etc/exports")
	return append(sambaExports(samba, share), nfsExports(nfs, share)...), errors.Join(sambaErr, nfsErr)
}

// configLines returns the lines of a file without comments and indentation. A missing file has none.
func configLines(root fs.FS, name string) (lines []string, err error) {
	text, err := fs.ReadFile(root, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", " ")) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' && line[0] != ';' {
			lines = append(lines, line)
		}
	}
	return lines, nil
}

func sambaExports(lines []string, share string) []Export {
	var sections []Export
	for _, line := range lines {
		if strings.HasPrefix(line, "[") {
			sections = append(sections, Export{Protocol: "Samba", Name: line})
		} else if len(sections) > 0 {
			last := &sections[len(sections)-1]
			last.Settings = append(last.Settings, line)
		}
	}
	namesShare := func(setting string) bool {
		key, value, _ := strings.Cut(setting, "=")
		return strings.EqualFold(strings.TrimSpace(key), "path") && isInShare(value, share)
	}
	return slices.DeleteFunc(sections, func(e Export) bool { return !slices.ContainsFunc(e.Settings, namesShare) })
}

func nfsExports(lines []string, share string) (exports []Export) {
	for _, line := range lines {
		if words := strings.Fields(line); isInShare(words[0], share) {
			exports = append(exports, Export{Protocol: "NFS", Name: words[0], Settings: words[1:]})
		}
	}
	return exports
}

// isInShare reports whether a path from a configuration file leads into a share. For NFS, Rockstor binds it below /export.
func isInShare(dir, share string) bool {
	dir = path.Clean(strings.Trim(dir, "\" \t")) + "/"
	return strings.HasPrefix(dir, MountPoint(share)+"/") || strings.HasPrefix(dir, "/export/"+share+"/")
}
