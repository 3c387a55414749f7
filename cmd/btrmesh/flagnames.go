package main

import (
	"slices"

	"btrmesh/internal/parse"
	"btrmesh/internal/quantity"
	"btrmesh/mesh/core/input"
)

// Flags without a value.
const (
	flagAll            boolFlag = "all"
	flagArchived       boolFlag = "archived"
	flagExact          boolFlag = "exact"
	flagBeforeAlarm    boolFlag = "before-alarm"
	flagCancel         boolFlag = "cancel"
	flagCheck          boolFlag = "check"
	flagCompressedData boolFlag = "compressed-data"
	flagData           boolFlag = "data"
	flagDeep           boolFlag = "deep"
	flagDeleted        boolFlag = "deleted"
	flagDisabled       boolFlag = "disabled"
	flagDryRun         boolFlag = "dry-run"
	flagEnabled        boolFlag = "enabled"
	flagFailed         boolFlag = "failed"
	flagFollow         boolFlag = "follow"
	flagForce          boolFlag = "force"
	flagForget         boolFlag = "forget"
	flagForGood        boolFlag = "for-good"
	flagFull           boolFlag = "full"
	flagJSON           boolFlag = "json"
	flagLate           boolFlag = "late"
	flagLocalOnly      boolFlag = "local-only"
	flagLost           boolFlag = "lost"
	flagNoColor        boolFlag = "no-color"
	flagNoHeader       boolFlag = "no-header"
	flagNoNested       boolFlag = "no-nested"
	flagNoWait         boolFlag = "no-wait"
	flagNow            boolFlag = "now"
	flagAllowMissing   boolFlag = "allow-missing"
	flagNoLimit        boolFlag = "no-bwlimit"
	flagSkipMoved      boolFlag = "skip-moved"
	flagSkipDamaged    boolFlag = "skip-damaged"
	flagOverwrite      boolFlag = "overwrite"
	flagQuiet          boolFlag = "quiet"
	flagReceive        boolFlag = "receive"
	flagRelease        boolFlag = "release"
	flagSend           boolFlag = "send"
	flagTest           boolFlag = "test"
	flagResume         boolFlag = "resume"
	flagUndo           boolFlag = "undo"
	flagUTC            boolFlag = "utc"
	flagVerbose        boolFlag = "verbose"
	flagWait           boolFlag = "wait"
	flagWatch          boolFlag = "watch"
	flagWithKey        boolFlag = "with-key"
	flagYes            boolFlag = "yes"
)

// Flags whose value is used as typed.
const (
	flagAs          textFlag = "as"
	flagAt          textFlag = "at"
	flagSinceTime   textFlag = "since"
	flagConfig      textFlag = "config"
	flagDiscover    textFlag = "discover"
	flagFile        textFlag = "file"
	flagFrom        textFlag = "from"
	flagFromDisk    textFlag = "from-disk"
	flagListen      textFlag = "listen"
	flagName        textFlag = "name"
	flagOn          textFlag = "on"
	flagOnly        textFlag = "only"
	flagOutput      textFlag = "output"
	flagParent      textFlag = "parent"
	flagPool        textFlag = "pool"
	flagReceiveInto textFlag = "receive-into"
	flagSnapshot    textFlag = "snapshot"
	flagSocket      textFlag = "socket"
	flagState       textFlag = "state"
	flagTask        textFlag = "task"
	flagTo          textFlag = "to"
	flagTotals      textFlag = "totals"
	flagType        textFlag = "type"
	flagWrite       textFlag = "write"
)

// Flags that may be repeated.
const (
	flagAddShares listFlag = "add-share"
	flagAlso      listFlag = "also"
	flagClones    listFlag = "clone"
	flagPools     listFlag = "pool"
	flagShares    listFlag = "share"
)

// Flags whose value is parsed.
var (
	flagCount      = newParsedFlag("count", input.Count)
	flagEvery      = newParsedFlag("every", input.Every)
	flagBandwidth  = newParsedFlag("bwlimit", input.Rate)
	flagLimit      = newParsedFlag("limit", input.Count)
	flagMinKeep    = newParsedFlag("min-keep", input.SecondsOrOff)
	flagGrantQuota = newParsedFlag("quota", input.SizeOrOff)
	flagProto      = newParsedFlag("proto", input.Count)
	flagQuota      = newParsedFlag("quota", input.Size)
	flagSince      = newParsedFlag("since", input.Duration)
	flagTTL        = newParsedFlag("ttl", input.Duration)
	flagTimeout    = newParsedFlag("timeout", input.Duration)
	flagUnits      = newParsedFlag("units", readUnits)
)

// readUnits reads iec, si or bytes.
func readUnits(flag, text string) (quantity.Units, error) {
	i := slices.Index([]string{quantity.IEC: "iec", quantity.SI: "si", quantity.Bytes: "bytes"}, parse.Normalize(text))
	if i < 0 {
		return 0, input.Invalid(flag, text, "give iec, si or bytes")
	}
	return quantity.Units(i), nil
}

// off is the flag value that removes a limit or window.
const off = "off"
