package model

// Unthinned is the reason why a run that may thin a full place has deleted nothing. The zero value means none.
type Unthinned string

// The reasons. A target sends them as the argument ArgUnthinned of its refusal.
const (
	ThinAlarm       Unthinned = "alarm"
	ThinRolledBack  Unthinned = "rolled_back" // a rollback has given up the state that the run sends
	ThinUnchecked   Unthinned = "unchecked"   // the guard could not examine the new snapshots
	ThinTooLittle   Unthinned = "too_little"  // the run would still not fit
	ThinUnknownSize Unthinned = "unknown_size"
	ThinFreesLater  Unthinned = "frees_later" // the storage keeps deleted files
	ThinInVain      Unthinned = "in_vain"     // a recent thinning made no room
	ThinFailed      Unthinned = "failed"
)

// ArgUnthinned is the name of an Unthinned among the arguments of a refusal.
const ArgUnthinned = "unthinned"
