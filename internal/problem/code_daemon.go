package problem

import (
	"btrmesh/internal/hint"
	"btrmesh/internal/phrase"
)

// Codes of the errors about the daemon, its state and its web UI.
var (
	CodeDaemonUnreachable = declare("daemon_unreachable", ExitNoDaemon, "the daemon is not running or closed the connection",
		says("cannot reach the daemon at {socket}: {why}. It does not appear to be running.", hint.StartDaemon),
		says("lost the connection to the daemon at {socket}: {cut}.", hint.DaemonStatus))

	CodeSocketDenied = declare("socket_denied", ExitNotAllowed, "the user may not use the control socket",
		says("permission denied on {socket} (group btrmesh).", hint.Shell("sudo usermod -aG btrmesh $USER")))

	CodeReadOnlyUser = declare("read_only_user", ExitNotAllowed, "the request requires the admin role",
		says("this command requires root or group btrmesh-admin; you have read-only access."))

	CodeTimeout = declare("timeout", ExitTimeout, "the daemon did not answer in time",
		says("the daemon did not answer within {limit}."))

	CodeInterrupted = declare("interrupted", ExitInterrupted, "a signal or shutdown stopped the operation")

	CodeNoSuchRequest = declare("no_such_request", ExitNotFound, "the daemon has no such route",
		says("this daemon does not support {request}.\nthe daemon and the command may be different versions"))

	CodeInternal = declare("internal", ExitFailure, "an unexpected error occurred")

	CodePortTaken = declare("port_taken", ExitFailure, "another process uses the port",
		says("udp {port} is in use. Set port in /etc/btrmesh/config.toml.\nit is held by {holder}"))

	CodePortDenied = declare("port_denied", ExitFailure, "the daemon lacks the capability for a port below 1024",
		says("cannot listen on {address}: a port below 1024 needs CAP_NET_BIND_SERVICE.",
			hint.PermitDaemon.For("CAP_NET_BIND_SERVICE")))

	CodeSecondDaemon = declare("second_daemon", ExitConflict, "another daemon uses the state directory or socket",
		says("another btrmesh daemon uses {dir} (pid {pid})."),
		says("another btrmesh daemon uses {dir}."),
		says("another btrmesh daemon serves {socket}.", hint.Again("--socket", "PATH")))

	CodeStateFull = declare("state_full", ExitFailure, "the disk of the state directory is full",
		says("the quota group {qgroup} of {dir} is full ({free} free); runs cannot start or be recorded until you free some space "+
			"or raise its limit.\nexisting records, shares and replicas are unaffected",
			hint.Shell("sudo btrfs qgroup show -re %s", "{dir}")),
		says("the disk of {dir} is full ({free} free); runs cannot start or be recorded until you free some space.\n"+
			"existing records, shares and replicas are unaffected",
			hint.Shell("df -h %s", "{dir}")))

	CodeForeignState = declare("foreign_state", ExitConflict, "the database and the key belong to different appliances",
		says("{dir} holds the state of appliance {owner}, but the local key belongs to {here}.\n"+
			"this can happen after cloning a system disk; two appliances must not share a key or a state"))

	CodeStateDamaged = declare("state_damaged", ExitFailure, "the database is damaged",
		says("the state of {appliance} is damaged.\n"+
			"{found}\n"+
			"a restart moves the damaged files aside and recovers the state; some history may be lost",
			hint.RestartDaemon))

	CodeStateExists = declare("state_exists", ExitConflict, "the state directory is not empty",
		says("{dir} already contains a state; a backup can only be restored into an empty directory.",
			hint.StopDaemon.Then(hint.Shell("sudo mv %s %s", "{dir}", "{aside}"))))

	CodeBadBackup = declare("bad_backup", ExitFailure, "the backup is invalid or does not match the key",
		says("{file} cannot be restored: {why}."),
		says("{file} is the state of {appliance}, but {dir} has the key of {other}.", hint.Shell("sudo mv %s %s", "{dir}", "{aside}")),
		says("{file} does not contain the key of {appliance}, and there is none in {dir}.\n"+
			"put the file identity.key of {appliance} there, or restore a backup that was made with "+phrase.Option("--with-key", "its key")))

	CodeConfigured = declare("already_configured", ExitConflict, "the configuration file sets a different name",
		says("{path} already names this appliance {name}."))

	CodeWideModes = declare("wide_modes", ExitConflict, "other users can access a private file or directory",
		says("{path} has mode {mode}, which gives other users access.", hint.Shell("sudo chmod %s %s", "{want}", "{path}")))

	CodeWebOff = declare("web_off", ExitConflict, "the web UI is not running",
		says("the web UI is not running: {why}.", hint.WebListen.For("127.0.0.1:8485")))

	CodeWebPassword = declare("web_password_needed", ExitConflict, "remote access to the web UI requires a password",
		says("{address} is reachable from other machines, but the web UI has no password.", hint.WebPassword))
)
