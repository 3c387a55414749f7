package lab

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Facts are the results of a command that a program can rely on. They are named "exit", "column.N",
// by a JSON path such as ".items.name", or by a changed file such as "nas-a/photos/version".
// The values of a name are sorted.
type Facts map[string][]string

func (f Facts) add(name, value string) {
	if i, found := slices.BinarySearch(f[name], value); !found {
		f[name] = slices.Insert(f[name], i, value)
	}
}

// observe runs a command and returns its facts.
func (p *Player) observe(a *Appliance, line string) Facts {
	p.T.Helper()
	before := p.liveFiles()
	job := p.launch(a, line)
	f := Facts{"exit": {strconv.Itoa(job.wait())}}
	if job.stderr.Len() > 0 {
		p.T.Log(&job.stderr)
	}
	for _, output := range []string{job.stdout.String(), job.stderr.String()} {
		f.addJSON("", lastJSON(output))
	}
	header, _, _ := strings.Cut(job.stdout.String(), "\n")
	if strings.Contains(header, "\t") {
		for i, title := range strings.Split(header, "\t") {
			f.add(fmt.Sprint("column.", i+1), title)
		}
	}
	for path, description := range p.liveFiles() {
		if description != before[path] {
			f.add(path, description)
		}
		delete(before, path)
	}
	for path := range before {
		f.add(path, "deleted")
	}
	return f
}

// lastJSON returns the last object of a stream, whose earlier ones report progress. It returns nil for plain text.
func lastJSON(output string) (last map[string]any) {
	decoder := json.NewDecoder(strings.NewReader(output))
	for {
		var value map[string]any
		if decoder.Decode(&value) != nil {
			return last
		}
		last = value
	}
}

var (
	// exactField matches the fields whose value is compared. Of other strings and numbers, only the type is.
	exactField = regexp.MustCompile(`\.(schema|kind|code|result|name|task|share|shares|replica|pool|appliance|source|target|targets|` +
		`policy|exclude|note|type|change|schedule|window|delta|keep_\w+|\w*every_seconds|min_keep_seconds|quota_bytes|limit_bytes_per_second)$`)

	// measuredField matches rates and durations, which are omitted when they happen to be zero.
	measuredField = regexp.MustCompile(`(_per_second|[._]seconds|_ms)$`)

	// proseField matches the labels of the lines that a command prints for people.
	proseField = regexp.MustCompile(`\.facts\.name$`)

	snapshotTime = regexp.MustCompile(`\d{8}T\d{6}(\.\d+)?Z(-\d+)?`)
)

// addJSON adds the leaves of a value. The elements of an array share its path.
func (f Facts) addJSON(path string, value any) {
	switch v := value.(type) {
	case nil:
	case map[string]any:
		for key, field := range v {
			f.addJSON(path+"."+key, field)
		}
	case []any:
		for _, element := range v {
			f.addJSON(path, element)
		}
	case bool:
		f.add(path, strconv.FormatBool(v))
	default:
		if exactField.MatchString(path) && !proseField.MatchString(path) {
			f.add(path, snapshotTime.ReplaceAllString(fmt.Sprintf("%#v", v), "SNAPSHOT"))
		} else if !measuredField.MatchString(path) {
			f.add(path, fmt.Sprintf("a %T", v))
		}
	}
}

// liveFiles describes the files of all pools, apart from btrmesh's own.
func (p *Player) liveFiles() map[string]string {
	p.T.Helper()
	files := map[string]string{}
	for _, a := range p.Nodes {
		err := filepath.WalkDir(a.Pool.Path(), func(path string, entry fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if entry.Name() == ".btrmesh" {
				return fs.SkipDir
			}
			name := snapshotTime.ReplaceAllString(strings.TrimPrefix(path, a.Pool.Path()), "SNAPSHOT")
			files[a.Name+name], err = describeFile(path)
			return err
		})
		if err != nil {
			p.T.Fatal(err)
		}
	}
	return files
}

func describeFile(path string) (string, error) {
	const (
		subvolumeInode = 256
		mayWrite       = 2 // W_OK
	)
	var stat syscall.Stat_t
	if err := syscall.Lstat(path, &stat); err != nil {
		return "", fmt.Errorf("stat %s: %w", path, err)
	}
	description := fmt.Sprintf("mode %o, owner %d:%d", stat.Mode, stat.Uid, stat.Gid)
	if stat.Ino == subvolumeInode {
		return fmt.Sprintf("%s, subvolume, writable %t", description, syscall.Access(path, mayWrite) == nil), nil
	}
	if stat.Mode&syscall.S_IFMT != syscall.S_IFREG {
		return description, nil
	}
	content, err := os.ReadFile(path)
	return fmt.Sprintf("%s, %.30q, hash %.8x", description, content, sha256.Sum256(content)), err
}

// BrokenFacts returns the names of the facts that differ. New JSON fields and columns are no break.
func BrokenFacts(released, current Facts) []string {
	all := Facts{}
	maps.Copy(all, released)
	maps.Copy(all, current)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool {
		isOutput := strings.HasPrefix(name, ".") || strings.HasPrefix(name, "column.")
		isAddition := isOutput && released[name] == nil
		return isAddition || slices.Equal(released[name], current[name])
	})
}
