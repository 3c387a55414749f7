package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/fb"
)

const (
	tableExt = ".sst"
	logExt   = ".mem" // write-ahead log
)

// inspect verifies the manifest, tables and logs in dir. Badger detects damage too late: a corrupt
// table can crash the process, a corrupt log is silently truncated, and a missing manifest makes it
// delete the tables.
//
// It returns a *DamagedError for damaged files and another error for inaccessible ones. An open
// store may delete a file during the check, so callers should then retry once.
func inspect(dir string, logCheck func([]byte) error) error {
	logs, err := filepath.Glob(filepath.Join(dir, "*"+logExt))
	tables, err1 := filepath.Glob(filepath.Join(dir, "*"+tableExt))
	if err = errors.Join(err, err1); err != nil || len(logs)+len(tables) == 0 {
		return err
	}
	found := &DamagedError{Dir: dir, Files: map[string]error{}}
	// Skip tables that the manifest does not list. A crash left them, and their data is stored
	// elsewhere.
	tables, found.Files[badger.ManifestFilename] = readManifest(dir)
	for _, path := range tables {
		found.Files[filepath.Base(path)] = checkFile(path, checkTable)
	}
	for _, path := range logs {
		found.Files[filepath.Base(path)] = checkFile(path, logCheck)
	}
	maps.DeleteFunc(found.Files, func(_ string, err error) bool { return err == nil })
	for _, err := range found.Files {
		if !isDamage(err) {
			return err
		}
	}
	if len(found.Files) == 0 {
		return nil
	}
	return found
}

// checkOpenLog is checkLog for an open store, in which a log is empty while Badger creates or deletes it.
func checkOpenLog(data []byte) error {
	if len(data) == 0 {
		return nil
	}
	return checkLog(data)
}

func checkFile(path string, check func([]byte) error) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return check(data)
}

// readManifest returns the paths of the tables listed in the manifest.
func readManifest(dir string) (tables []string, err error) {
	file, err := os.Open(filepath.Join(dir, badger.ManifestFilename))
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	manifest, end, err := badger.ReplayManifestFile(file, 0, badger.Options{})
	if err != nil {
		return nil, err
	}
	for id := range manifest.Tables {
		tables = append(tables, filepath.Join(dir, fmt.Sprintf("%06d%s", id, tableExt)))
	}
	info, err := file.Stat()
	if err == nil && info.Size() != end {
		err = errTruncated
	}
	return tables, err
}

// checkTable verifies all checksums of a Badger table. The index and each checksum are followed by
// their length:
//
//	blocks ‖ index ‖ checksum of the index
//
// Each block ends with its checksum. The index holds the block offsets.
func checkTable(data []byte) error {
	rest, sum, ok := cutPart(data)
	if !ok {
		return errTruncated
	}
	blocks, part, ok := cutPart(rest)
	if !ok || len(part) == 0 || !bytes.Equal(sum, sumOf(part)) {
		return errChecksum
	}
	index := fb.GetRootAsTableIndex(part, 0)
	for i := range index.OffsetsLength() {
		var at fb.BlockOffset
		index.Offsets(&at, i)
		begin, end := uint64(at.Offset()), uint64(at.Offset())+uint64(at.Len())
		if end > uint64(len(blocks)) {
			return errTruncated
		}
		block, sum, ok := cutPart(blocks[begin:end])
		if !ok || !bytes.Equal(sum, sumOf(block)) {
			return errChecksum
		}
	}
	return nil
}

// cutPart cuts a part and its length, a big-endian uint32, off the end of data.
func cutPart(data []byte) (rest, part []byte, ok bool) {
	end := len(data) - 4
	if end < 0 {
		return nil, nil, false
	}
	begin := end - int(binary.BigEndian.Uint32(data[end:]))
	if begin < 0 {
		return nil, nil, false
	}
	return data[:begin], data[begin:end], true
}

// sumOf returns the checksum of data in Badger's format: a protobuf message with the CRC-32C in
// field 2. Field 1, the algorithm, defaults to CRC-32C and is omitted.
func sumOf(data []byte) []byte {
	sum := crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))
	if sum == 0 {
		return nil
	}
	return binary.AppendUvarint([]byte{2 << 3}, uint64(sum))
}

const (
	logHeader = 20 // bytes; the first 8 are the encryption key ID, 0 if unencrypted
	// maxLogKey bounds the key of an entry: a kind, three names, and its version.
	maxLogKey = 1 + 32 + 16 + maxShareName + 8
)

// checkLog verifies a Badger log, in which transactions have consecutive versions.
//
// A crash may leave the last transaction incomplete. Unreadable data followed by a later
// transaction was once complete, so it counts as damage.
func checkLog(data []byte) error {
	if len(data) < logHeader {
		return errTruncated
	}
	if binary.BigEndian.Uint64(data) != 0 {
		return errChecksum
	}
	data = data[logHeader:]
	version := uint64(0)
	for size, next := logEntry(data); size > 0; size, next = logEntry(data) {
		data, version = data[size:], next
	}
	data = trimZeros(data)
	for i := range data {
		size, later := logEntry(data[i:])
		switch {
		case size == 0:
		case version == 0: // the first transaction cannot be read
			version = later - 1
		case later > version+1:
			return errChecksum
		}
	}
	return nil
}

// logEntry returns the size and version of the entry at the start of data, or zeros if it is
// invalid. The layout is:
//
//	meta ‖ meta ‖ length of the key ‖ length of the value ‖ expiry ‖ key ‖ value ‖ CRC-32C
//
// The lengths and the expiry are uvarints. A key ends with MaxUint64 minus its version.
func logEntry(data []byte) (size int, version uint64) {
	at := 2
	var numbers [3]uint64
	for i := range numbers {
		n, width := binary.Uvarint(data[min(at, len(data)):])
		if width <= 0 {
			return 0, 0
		}
		numbers[i], at = n, at+width
	}
	key, value := numbers[0], numbers[1]
	if key < 8 || key > maxLogKey || value > maxValue || uint64(len(data)-at) < key+value+crc32.Size {
		return 0, 0
	}
	end := at + int(key+value)
	if crc32.Checksum(data[:end], crc32.MakeTable(crc32.Castagnoli)) != binary.BigEndian.Uint32(data[end:]) {
		return 0, 0
	}
	return end + crc32.Size, math.MaxUint64 - binary.BigEndian.Uint64(data[at+int(key)-8:])
}

// trimZeros returns b without its trailing zeros. A log ends in megabytes of them, so it compares whole pages first.
func trimZeros(b []byte) []byte {
	var page [4096]byte
	for bytes.HasSuffix(b, page[:]) {
		b = b[:len(b)-len(page)]
	}
	return bytes.TrimRight(b, "\x00")
}
