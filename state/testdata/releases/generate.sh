#!/bin/bash
# Writes the fixtures in this directory with the code of each release. It unpacks the release
# from git, adds the writer files to its state package, and runs them as a test.
#
#   RELEASE/  a store and its mirror with every field set; fields.txt lists the values
#   both/     the store of 999400e after 07e4518 has used it
#
# The fixtures of a release never change, so the script writes only those that are missing.
set -euo pipefail
cd "$(dirname "$0")"
here=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

write() { # RELEASE TEST FIXTURE
	mkdir -p "$work/$1" "$3"
	git -C ../../.. archive "$1" | tar -x -C "$work/$1" --exclude '*_test.go'
	cp ../../fields_test.go writer_test.go "writer_$1_test.go" "$work/$1/state"
	FIXTURE=$here/$3 go test -C "$work/$1" -count=1 -run "^$2\$" ./state
	rm -f "$3"/state/{ballast,DISCARD} # 33 MiB of padding that Open creates again
}

for release in 999400e 07e4518 eca60df 829dfe29 09c29e16 6018cfc7 e39943f6; do
	[ -d $release ] || write $release TestWrite $release
done
if [ ! -d both ]; then
	cp -a 999400e both
	rm both/fields.txt
	write 07e4518 TestContinue both
fi
