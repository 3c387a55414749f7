package fstree

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"btrmesh/btrfs/internal/property"
	"btrmesh/btrfs/internal/sys"
)

// Flags is a set of BTRFS_INODE_* flags.
type Flags uint64

// Inode flags as btrfs stores them.
const (
	FlagNoChecksums Flags = 1 << 0
	FlagNoCOW       Flags = 1 << 1
	FlagNoCompress  Flags = 1 << 3
	FlagPrealloc    Flags = 1 << 4
	FlagSync        Flags = 1 << 5
	FlagImmutable   Flags = 1 << 6
	FlagAppend      Flags = 1 << 7
	FlagNoDump      Flags = 1 << 8
	FlagNoAtime     Flags = 1 << 9
	FlagDirSync     Flags = 1 << 10
	FlagCompress    Flags = 1 << 11
	FlagVerity      Flags = 1 << 32

	LockFlags     = FlagImmutable | FlagAppend
	DataFlags     = FlagNoCOW | FlagDirSync                         // see SetDataFlags
	AccessFlags   = LockFlags | FlagSync | FlagNoDump | FlagNoAtime // see SetAccessFlags
	RestoredFlags = DataFlags | AccessFlags
)

// The FS_*_FL bits of the DataFlags, and those that rule out FlagNoCOW.
const (
	bitNoCOW        = 0x800000
	bitDirSync      = 0x10000
	bitsCompression = 0x4 | 0x400
)

// flagForms has the RestoredFlags with their letters in chattr(1), their FS_*_FL and their FS_XFLAG_*.
var flagForms = []struct {
	flag       Flags
	letter     rune
	bit, xflag uint32
}{
	{FlagNoCOW, 'C', bitNoCOW, 0},
	{FlagSync, 'S', 0x8, 0x20},
	{FlagImmutable, 'i', 0x10, 0x8},
	{FlagAppend, 'a', 0x20, 0x10},
	{FlagNoDump, 'd', 0x40, 0x80},
	{FlagNoAtime, 'A', 0x80, 0x40},
	{FlagDirSync, 'D', bitDirSync, 0},
}

// Letters returns the RestoredFlags among f as chattr(1) writes them, such as "Ci".
func (f Flags) Letters() string {
	var letters []rune
	for _, form := range flagForms {
		if f&form.flag != 0 {
			letters = append(letters, form.letter)
		}
	}
	return string(letters)
}

// ParseFlags reverses [Flags.Letters]. It ignores unknown letters.
func ParseFlags(letters string) (flags Flags) {
	for _, form := range flagForms {
		if strings.ContainsRune(letters, form.letter) {
			flags |= form.flag
		}
	}
	return flags
}

// OwnFlags returns the RestoredFlags of a file or directory. Other types cannot be given any.
func (i FileInode) OwnFlags() Flags {
	if !i.IsRegular() && !i.IsDir() {
		return 0
	}
	return i.Flags & RestoredFlags
}

func flagBits(file *os.File) (bits uint32, _ error) {
	if err := sys.Ioctl(file, unix.FS_IOC_GETFLAGS, unsafe.Pointer(&bits)); err != nil {
		return 0, fmt.Errorf("read flags: %w", err)
	}
	return bits, nil
}

// FlagsOf returns the RestoredFlags of an open file or directory.
func FlagsOf(file *os.File) (flags Flags, _ error) {
	bits, err := flagBits(file)
	for _, form := range flagForms {
		if bits&form.bit != 0 {
			flags |= form.flag
		}
	}
	return flags, err
}

// SetDataFlags sets the DataFlags of a directory or an empty file, and switches checksums off or on with
// FlagNoCOW. The kernel drops the compression property.
func SetDataFlags(file *os.File, flags Flags) error {
	bits, err := flagBits(file)
	if err != nil {
		return err
	}
	bits &^= bitsCompression | bitDirSync | bitNoCOW
	if flags&FlagDirSync != 0 {
		bits |= bitDirSync
	}
	steps := []uint32{bits}
	if flags&FlagNoCOW != 0 { // refused until the compression flags are gone
		steps = append(steps, bits|bitNoCOW)
	}
	for _, step := range steps {
		if err := sys.Ioctl(file, unix.FS_IOC_SETFLAGS, unsafe.Pointer(&step)); err != nil {
			return fmt.Errorf("set flags: %w", err)
		}
	}
	return nil
}

// AddFlags gives a file or directory further RestoredFlags. A file must be empty to get FlagNoCOW.
func AddFlags(file *os.File, flags Flags) error {
	have, err := FlagsOf(file)
	if err != nil {
		return err
	}
	if flags&^have&DataFlags != 0 {
		if err := setDataFlagsOnly(file, have|flags); err != nil {
			return err
		}
	}
	if flags&^have&AccessFlags == 0 {
		return nil
	}
	return SetAccessFlags(file, have|flags)
}

// setDataFlagsOnly is like SetDataFlags, but keeps the compression property unless FlagNoCOW rules that out.
func setDataFlagsOnly(file *os.File, flags Flags) error {
	var value [64]byte
	n, err := unix.Fgetxattr(int(file.Fd()), property.Compression, value[:])
	hasProperty := err == nil
	if !hasProperty && !errors.Is(err, unix.ENODATA) && !errors.Is(err, unix.EOPNOTSUPP) {
		return fmt.Errorf("read the compression property: %w", err)
	}
	if err := SetDataFlags(file, flags); err != nil || !hasProperty || flags&FlagNoCOW != 0 {
		return err
	}
	return os.NewSyscallError("setxattr", unix.Fsetxattr(int(file.Fd()), property.Compression, value[:n], 0))
}

// SetAccessFlags sets the AccessFlags of a file or directory. It uses FS_IOC_FSSETXATTR, because
// FS_IOC_SETFLAGS overwrites the compression property.
func SetAccessFlags(file *os.File, flags Flags) error {
	const (
		iocFSGetXattr = sys.IocRead | 28<<16 | 'X'<<8 | 31
		iocFSSetXattr = sys.IocWrite | 28<<16 | 'X'<<8 | 32
	)
	var fsxattr struct {
		xflags uint32
		_      [24]byte
	}
	if err := sys.Ioctl(file, iocFSGetXattr, unsafe.Pointer(&fsxattr)); err != nil {
		return err
	}
	for _, form := range flagForms {
		fsxattr.xflags &^= form.xflag
		if flags&form.flag != 0 {
			fsxattr.xflags |= form.xflag
		}
	}
	return sys.Ioctl(file, iocFSSetXattr, unsafe.Pointer(&fsxattr))
}

// SetAccessFlags calls [SetAccessFlags] for an inode.
func (t Tree) SetAccessFlags(h Handle, flags Flags) error {
	file, err := t.OpenHandle(h, unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened for reading
	return SetAccessFlags(file, flags)
}

// SavedFlags returns, by inode, the flags that a copy keeps in [property.SavedFlags]. If there are any, it reads all metadata.
func (t Tree) SavedFlags() (map[uint64]Flags, error) {
	_, err := unix.Fgetxattr(int(t.Root.Fd()), property.HasSavedFlags, nil)
	if errors.Is(err, unix.ENODATA) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("look for saved flags: %w", err)
	}
	saved := map[uint64]Flags{}
	for it, err := range Search(t.Root, t.ID, Key{ID: RootInode}, Key{ID: LastFreeID}) {
		if err != nil {
			return nil, fmt.Errorf("read saved flags: %w", err)
		}
		if it.Kind != TypeXattr {
			continue
		}
		attributes, err := NamedItems(it.Data)
		if err != nil {
			return nil, fmt.Errorf("read the attributes of inode %d: %w", it.ID, err)
		}
		for _, attribute := range attributes {
			if attribute.Name == property.SavedFlags {
				saved[it.ID] = ParseFlags(attribute.Value)
			}
		}
	}
	return saved, nil
}
