package problem

// Codes of the errors about vaults and gateways.
var (
	CodeVaultExists = declare("vault_exists", ExitConflict, "the name or the location belongs to another vault or appliance")

	CodeGatewayOff = declare("gateway_off", ExitConflict, "the daemon is not a gateway")

	CodeVaultLocked = declare("vault_locked", ExitConflict, "another program, such as restic, has locked the vault",
		says("vault {vault} has been locked by a program on {host} since {since}.\n"+
			"work continues when that program ends; the lock of one that has crashed expires after 30 minutes"))

	CodeKeyNeeded = declare("key_needed", ExitUsage, "the location holds a vault, whose recovery key must be given")

	CodeWrongKey = declare("wrong_key", ExitNotAllowed, "the recovery key is malformed or does not open the vault")

	CodeHostKeyNeeded = declare("host_key_needed", ExitNotAllowed,
		"an SSH server has an unconfirmed or changed key; the argument host_key is its fingerprint")

	CodeLoginNeeded = declare("login_needed", ExitNotAllowed,
		"an SSH server refuses the login; the argument public_key, if any, is the key to install there")
)

// The arguments of CodeHostKeyNeeded and CodeLoginNeeded.
const (
	ArgHostKey   = "host_key"
	ArgPublicKey = "public_key"
)
