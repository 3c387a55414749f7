package chores

import (
	"context"
	"encoding/binary"
	"fmt"
	"image/jpeg"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
)

const (
	git    = "git -c user.name=Owner -c user.email=owner@example.org -c gc.auto=0 -c maintenance.auto=false "
	restic = "restic --quiet --no-cache --insecure-no-password --repo . "
	sqlite = `sqlite3 "$f" '.filectrl persist_wal 1' 'PRAGMA synchronous=OFF' `
)

// Housekeeping returns the chores that lose enough files for an alarm.
func Housekeeping() []Chore {
	mixed, texts, photos := files(allFormats...), files(textFormat), files(jpegFormat)
	chore := func(name string, prepare []step, apply ...step) Chore { return Chore{name, prepare, apply} }
	after := func(steps ...step) []step { return steps }
	return []Chore{
		chore("recycled PostgreSQL log", after(writeSegments), recycleSegments),
		chore("recycled SQLite log",
			after(shell(`for f in {1..15}.db; do `+sqlite+`'PRAGMA journal_mode=WAL' 'CREATE TABLE t(v)' \
				"INSERT INTO t SELECT 'row ' || value FROM generate_series(1, 2000)"; done`)),
			shell(`for f in *.db; do `+sqlite+`'UPDATE t SET v = randomblob(3900) WHERE rowid < 9'; done`)),
		chore("new thumbnails", after(files(thumbnailFormat), each(`mv $f old-$f`)), shell(`rm old-*`), files(thumbnailFormat)),
		chore("pictures converted to WebP", after(files(jpegFormat, pngFormat)), each(`cwebp -quiet -q 95 $f -o ${f%.*}.webp; rm $f`)),
		chore("pictures converted to lossless WebP", after(files(jpegFormat, pngFormat)), each(`cwebp -quiet -z 0 $f -o $f.webp; rm $f`)),
		chore("pictures converted to PNG", after(photos, each(`cwebp -quiet -q 100 $f -o ${f%.*}.webp; rm $f`)),
			each(`dwebp -quiet $f -o $f.png; rm $f`)),
		chore("tagged photos", after(photos), shell(`exiftool -quiet -overwrite_original -Artist=Owner -Keywords=holiday .`)),
		chore("git gc", after(mixed, shell(git+`init -q --template=; `+git+`add .; `+git+`commit -qm first; rm file*`)), shell(git+`gc -q`)),
		chore("edited texts", after(texts), shell(`sed -i 's/e/E/g' *`)),
		chore("log rotation", after(texts, shell(`for f in *; do gzip <$f >$f.1.gz; done`)), shell(`
			echo "\"$PWD/*.txt\" {
				su $(id -un) $(id -gn)
				rotate 1
				compress
				create
			}" >$TMPDIR/conf
			logrotate --force --state $TMPDIR/state $TMPDIR/conf`)),
		chore("restic prune", after(shell(restic+`init; for i in {1..5}; do seq $i 9999 | `+restic+`backup --stdin; done`)),
			shell(restic+`forget --keep-last 1 --prune --max-unused 0`)),
		chore("files moved out", after(mixed), shell(`mv * $TMPDIR`)),
		chore("rotated dumps", after(texts, shell(`gzip -n *; for f in *; do mv $f monday-$f; done`)),
			shell(`rm monday-*`), texts, shell(`gzip -n *`)),
		chore("overwritten dumps", after(texts, shell(`zstd -q --rm *`)), texts, shell(`zstd -qf --rm *.txt`)),
		chore("rewritten encrypted containers", after(texts, each(encrypt)), texts, shell(`for f in *.txt; do `+encrypt+`; done`)),
		chore("container layer update", after(mixed, shell(`mkdir -p layer1/usr; mv file* layer1/usr; tar czf layer1.tar.gz layer1`)),
			mixed, shell(`tar czf layer2.tar.gz file*; rm -r file* layer1*; mkdir -p layer1/usr; tar xf layer2.tar.gz -C layer1/usr`)),
		chore("browser cache", after(mixed, each(nameByDigest)),
			shell(`rm *`), mixed, shell(`brotli -q 5 --rm *`), each(nameByDigest)),
		chore("re-saved office documents", after(files(docxFormat)),
			each(`mkdir $TMPDIR/$f; (cd $TMPDIR/$f; unzip -q "$OLDPWD/$f"; sed -i 's/<t>/<t>Draft /' word/*; zip -qr ../new.zip .)
				mv $TMPDIR/new.zip .saving; mv .saving $f`)),
		chore("zip of each file", after(mixed), each(`zip -qm $f.zip $f`)),
		chore("gzip of each file", after(mixed), shell(`gzip *`)),
		chore("xz of each file", after(mixed), shell(`xz -1 *`)),
		chore("zstd of each file", after(mixed), shell(`zstd -q --rm *`)),
		chore("brotli of each file", after(mixed), shell(`brotli -q 5 --rm *`)),
	}
}

const (
	encrypt      = `openssl enc -aes-256-ctr -pbkdf2 -iter 1 -pass pass:test -in $f -out $f.enc; rm $f`
	nameByDigest = `mv $f $(sha1sum <$f | cut -c-40)`
)

var thumbnailFormat = format{".jpg", func(w io.Writer, r *rand.Rand) error { return jpeg.Encode(w, picture(r, 96), nil) }}

// segmentName and segment imitate PostgreSQL's write-ahead log, because its server runs only under a user of its own.
func segmentName(dir string, number int) string {
	return filepath.Join(dir, fmt.Sprintf("00000001%016X", number))
}

// segment returns one page: an XLogLongPageHeaderData, and the rest of a record that began in the previous segment.
func segment(number int, record []byte) []byte {
	const magic, continuesRecord, timeline, system, size = 0xD110, 3, 1, 0x6543210fedcba987, 8192
	le := binary.LittleEndian
	data := le.AppendUint32(le.AppendUint16(le.AppendUint16(nil, magic), continuesRecord), timeline)
	data = le.AppendUint64(le.AppendUint64(data, uint64(number)*size), uint64(len(record)))
	data = le.AppendUint32(le.AppendUint32(le.AppendUint64(data, system), size), size)
	return append(data, record...)[:size]
}

func writeSegments(_ context.Context, dir string, r *rand.Rand) error {
	for i := range batch {
		if err := os.WriteFile(segmentName(dir, i), segment(i, []byte(prose(r, 8192))), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// recycleSegments renames and overwrites the segments. In this worst case, text gives way to incompressible values.
func recycleSegments(_ context.Context, dir string, r *rand.Rand) error {
	for i := range batch {
		name := segmentName(dir, batch+i)
		if err := os.Rename(segmentName(dir, i), name); err != nil {
			return err
		}
		if err := overwrite(name, segment(batch+i, randomBytes(r, 8192))); err != nil {
			return err
		}
	}
	return nil
}
