package problem

// Exit codes of the command line. An API error carries the one the command
// ends with.
const (
	ExitOK          = 0
	ExitFailure     = 1
	ExitUsage       = 2
	ExitNoDaemon    = 3
	ExitNotAllowed  = 4
	ExitNotFound    = 5
	ExitConflict    = 6
	ExitUnreachable = 7
	ExitTransfer    = 8
	ExitDegraded    = 10
	ExitCritical    = 11
	ExitFaulty      = 12
	ExitTimeout     = 124
	ExitInterrupted = 130
)
