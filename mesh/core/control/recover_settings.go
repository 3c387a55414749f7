package control

// RecoveredSettings lists the settings of a lost appliance that a vault carries and this appliance lacks.
type RecoveredSettings struct {
	Digest   string             `json:"digest"` // for RecoveryScope.Settings
	Channels []RecoveredChannel `json:"channels,omitempty"`
	Files    []RecoveredFile    `json:"files,omitempty"`
}

// RecoveredChannel is an alert channel that a recovery adds.
type RecoveredChannel struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
}

// RecoveredFile is the configuration file, or a file in the directory of hooks.
type RecoveredFile struct {
	Path       string     `json:"path"`
	IsHook     bool       `json:"hook,omitempty"`
	Executable bool       `json:"executable,omitempty"`
	Effect     FileEffect `json:"effect"`
	SavedAs    string     `json:"saved_as,omitempty"` // where it is written
	Program    string     `json:"program,omitempty"`  // that the configuration runs for alerts
	Reason     string     `json:"reason,omitempty"`   // why it is omitted
}

// FileEffect says what a recovery does with a RecoveredFile.
type FileEffect string

// The effects.
const (
	FileInstalled FileEffect = "install"
	FileDiffers   FileEffect = "differs" // the local file stays
	FileUnfit     FileEffect = "unfit"   // this appliance would not start with that configuration, or would lose its identity
	FileOmitted   FileEffect = "omitted" // the vault lacks its content
)
