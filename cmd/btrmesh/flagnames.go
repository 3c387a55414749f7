package main

// Flags without a value.
const (
	flagAll            boolFlag = "all"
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
	flagFull           boolFlag = "full"
	flagJSON           boolFlag = "json"
	flagLate           boolFlag = "late"
	flagLost           boolFlag = "lost"
	flagNoColor        boolFlag = "no-color"
	flagNoHeader       boolFlag = "no-header"
	flagNoWait         boolFlag = "no-wait"
	flagNow            boolFlag = "now"
	flagOverwrite      boolFlag = "overwrite"
	flagQuiet          boolFlag = "quiet"
	flagReceive        boolFlag = "receive"
	flagRelease        boolFlag = "release"
	flagSend           boolFlag = "send"
	flagTest           boolFlag = "test"
	flagUTC            boolFlag = "utc"
	flagWait           boolFlag = "wait"
	flagWatch          boolFlag = "watch"
	flagWithKey        boolFlag = "with-key"
	flagYes            boolFlag = "yes"
)

// Flags whose value is used as typed.
const (
	flagAs          textFlag = "as"
	flagAt          textFlag = "at"
	flagConfig      textFlag = "config"
	flagDiscover    textFlag = "discover"
	flagFile        textFlag = "file"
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
	flagBwlimit      = newParsedFlag("bwlimit", readRate)
	flagCount        = newParsedFlag("count", readCount)
	flagEvery        = newParsedFlag("every", readEvery)
	flagKeepSource   = newParsedFlag("keep-source", readCount)
	flagKeepTarget   = newParsedFlag("keep-target", readKeep)
	flagLimit        = newParsedFlag("limit", readCount)
	flagMinKeep      = newParsedFlag("min-keep", readSecondsOrOff)
	flagGrantQuota   = newParsedFlag("quota", readSizeOrOff)
	flagProto        = newParsedFlag("proto", readCount)
	flagQuota        = newParsedFlag("quota", readSize)
	flagReverseEvery = newParsedFlag("reverse-every", readEvery)
	flagSince        = newParsedFlag("since", readDuration)
	flagTTL          = newParsedFlag("ttl", readDuration)
	flagTimeout      = newParsedFlag("timeout", readDuration)
	flagUnits        = newParsedFlag("units", readUnits)
	flagVerifyEvery  = newParsedFlag("verify-every", readSecondsOrOff)
	flagWindow       = newParsedFlag("window", readHours)
)
